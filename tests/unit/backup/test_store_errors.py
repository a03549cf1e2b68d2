"""A failure of the storage is reported with its cause, and never as damage to a backup."""

import pytest
from obstore.store import S3Store

from ccf_operator.backup.__main__ import main
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.backup.store_errors import StoreFailed, request_failed
from ccf_operator.contract import backup_report, scan_report
from ccf_operator.contract.backup_order import VerifyOrder, dump_order
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import chunk, order, wanted, written_on
from unit.backup.small_s3 import mounted_keys, serving_small_s3


def xml(code, message="No.", detail=""):
    return f"<?xml version='1.0'?><Error><Code>{code}</Code><Message>{message}</Message>{detail}</Error>"


OLD_DATE = "<AuthenticationErrorDetail>Request date header too old: 'Mon, 02 Mar 2026'</AuthenticationErrorDetail>"
RESPONSES = [
    (403, xml("InvalidObjectState"), Failure.OBJECT_ARCHIVED),
    (409, xml("BlobArchived"), Failure.OBJECT_ARCHIVED),
    (409, xml("BlobBeingRehydrated"), Failure.OBJECT_ARCHIVED),
    (404, xml("NoSuchBucket"), Failure.NO_BUCKET),
    (404, xml("ContainerNotFound"), Failure.NO_BUCKET),
    (409, xml("ContainerBeingDeleted"), Failure.NO_BUCKET),
    (404, "default backend - 404", Failure.NO_BUCKET),
    (301, xml("PermanentRedirect"), Failure.WRONG_REGION),
    (400, xml("AuthorizationHeaderMalformed", "The region 'us-east-1' is wrong"), Failure.WRONG_REGION),
    (400, xml("IllegalLocationConstraintException"), Failure.WRONG_REGION),
    (400, xml("AuthorizationHeaderMalformed", "The Credential is mal-formed"), Failure.REQUEST_REJECTED),
    (403, xml("RequestTimeTooSkewed"), Failure.CLOCK_SKEW),
    (403, xml("AuthenticationFailed", detail=OLD_DATE), Failure.CLOCK_SKEW),
    (400, '{"error":"invalid_grant","error_description":"... and in a reasonable timeframe."}', Failure.CLOCK_SKEW),
    (403, xml("PathStyleForbidden"), Failure.WRONG_ADDRESSING_STYLE),
    (403, xml("SecondLevelDomainForbidden"), Failure.WRONG_ADDRESSING_STYLE),
    (403, xml("AuthenticationFailed"), Failure.ACCESS_DENIED),
    (403, xml("AuthorizationPermissionMismatch"), Failure.ACCESS_DENIED),
    (404, xml("XAdminUserNotFound"), Failure.ACCESS_DENIED),
    (400, xml("ExpiredToken"), Failure.ACCESS_DENIED),
    (400, '{"error": "invalid_client"}', Failure.ACCESS_DENIED),
    (407, "", Failure.ACCESS_DENIED),
    (400, xml("XMinioAdminBucketQuotaExceeded"), Failure.STORE_FULL),
    (400, xml("RequestTimeout"), Failure.STORE_UNREACHABLE),
    (429, xml("TooManyRequests"), Failure.STORE_FAILING),
    (503, xml("ServerBusy"), Failure.STORE_FAILING),
    (404, xml("NoSuchUpload"), Failure.STORE_FAILING),
    (501, xml("NotImplemented"), Failure.REQUEST_REJECTED),
    (409, xml("BlobImmutableDueToPolicy"), Failure.REQUEST_REJECTED),
    (403, xml("RetentionPolicyNotMet"), Failure.REQUEST_REJECTED),
]


def library_error(status, body, prefix="bank"):
    request = f"Error performing GET http://127.0.0.1/backups/{prefix}?sig=hidden in 1.5ms"
    return f"Generic S3 error: {request} - Server returned non-2xx status code: {status} Some Text: {body}"


@pytest.mark.parametrize(("status", "body", "failure"), RESPONSES)
def test_error_response_maps_to_its_failure_reason(status, body, failure):
    failed = request_failed("a file", library_error(status, body))
    assert (failed.failure, failed.status) == (failure, status)
    assert "hidden" not in str(failed)


def test_a_prefix_does_not_change_the_cause():
    assert request_failed("a file", library_error(500, "", prefix="AccessDenied")).failure is Failure.STORE_FAILING


def test_error_messages_include_advice_for_their_cause(wording):
    messages = {failure: str(request_failed("files", library_error(*response))) for *response, failure in RESPONSES}
    assert "\n".join(messages.values()) == wording


@pytest.mark.parametrize(
    "body", ["Client sent an HTTP request to an HTTPS server.", "The plain HTTP request was sent to HTTPS port"]
)
def test_a_server_that_requires_tls_causes_advice_on_the_scheme(body):
    assert "https://" in str(request_failed("a file", library_error(400, body)))


@pytest.mark.component
def test_a_server_without_tls_causes_advice_on_the_scheme(wording):
    with serving_small_s3() as s3:
        endpoint = s3.location().endpoint.replace("http:", "https:")
        store = S3Store("kept", endpoint=endpoint, skip_signature=True, retry_config={"max_retries": 0})
        with pytest.raises(StoreFailed, match="http://") as failed:
            list(StoreClient(store).pages("backups"))
    assert str(failed.value).partition(":")[0] == wording


@pytest.mark.component
@pytest.mark.parametrize(
    ("refusal", "failure"),
    [
        ((404, "NoSuchBucket"), Failure.NO_BUCKET),
        ((404, ""), Failure.NO_BUCKET),
        ((301, "PermanentRedirect"), Failure.WRONG_REGION),
        ((403, "RequestTimeTooSkewed"), Failure.CLOCK_SKEW),
        ((403, "InvalidObjectState"), Failure.OBJECT_ARCHIVED),
    ],
    ids=str,
)
@pytest.mark.parametrize("starts_at", ["bank/backups/", "bank/files/"])
def test_every_command_reports_the_cause(tmp_path, refusal, failure, starts_at):
    with written_on(tmp_path / "volume") as service:
        chunk(service)

    def run(command, of, volume="volume"):
        for name in ("scratch", volume):
            (tmp_path / name).mkdir(exist_ok=True)
        paths = [f"--volume={tmp_path / volume}", f"--scratch={tmp_path / 'scratch'}"]
        paths += [f"--store={mounted_keys(tmp_path)}", f"--termination-log={tmp_path / 'report'}"]
        main([command, "--order", dump_order(of), *paths])
        return (tmp_path / "report").read_text()

    with serving_small_s3() as s3:
        assert backup_report.parse_report(run("copy", order("first", location=s3.location()))).verified
        s3.refuse = lambda request: refusal if not request.key or request.key >= starts_at else None
        copied = backup_report.parse_report(run("copy", order("second", location=s3.location())))
        verified = backup_report.parse_report(run("verify", VerifyOrder(s3.location(), "first")))
        restored = scan_report.parse_report(run("restore", wanted("first", s3.location()), "new"))
    assert (copied.tx_id, copied.failure) == (None, failure)
    assert (verified.verified, verified.failure) == (None, failure)
    assert restored.annotation is None
    assert not restored.unrestorable
    assert restored.problems[0].startswith(f"{failure}: ")
