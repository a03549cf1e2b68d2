import pytest

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.restore_status import BackupSearch
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.store_access import describe_repair
from ccf_operator.domain.observation import ArchiveView
from ccf_operator.domain.presentation.message import Message
from ccf_operator.domain.presentation.restore_summary import add_unrestored_backups
from ccf_operator.domain.presentation.store_advice import repair_archive
from support.domain.given import at, context, status, volume

SECRET = {"credentialsSecretRef": {"name": "keys"}}


def location(provider="s3", login=SECRET, **more):
    place = {"container" if provider == "azure" else "bucket": "ledgers"}
    return BackupLocation.model_validate({provider: place | login, **more})


def repair(destination, failure=Failure.ACCESS_DENIED):
    archive = ArchiveView("bank", CCFArchiveSpec(network="bank", destination=destination))
    return str(repair_archive(context(status(), archive=archive), failure))


@pytest.mark.parametrize(
    ("provider", "key", "source"),
    [
        ("s3", "AWS_SECRET_ACCESS_KEY", "--from-env-file=FILE"),
        ("azure", "AZURE_STORAGE_KEY", "--from-env-file=FILE"),
        ("gcs", "JSON key", "--from-file=credentials.json=FILE"),
    ],
)
def test_refused_secret_is_updated_in_the_format_of_its_provider(provider, key, source):
    text, command, _ = repair(location(provider)).splitlines()
    assert key in text
    assert f" create secret generic keys {source} " in command


def test_refused_workload_identity_names_the_service_account_and_no_secret():
    step = repair(location(login={"serviceAccountName": "archiver"}))
    assert "refuses the workload identity of ServiceAccount archiver" in step
    assert "loses no data" in step
    assert "secret" not in step.lower()


@pytest.mark.parametrize("failure", [None, Failure.STORE_UNREACHABLE, "FromALaterRelease"])
def test_other_failure_names_the_secret_but_does_not_offer_to_replace_it(failure):
    step = repair(location(), failure)
    assert ("Secret keys" in step, "refuses" in step, "kubectl" in step) == (True, False, False)


def test_refusal_behind_a_proxy_with_a_password_also_names_the_secret_of_the_proxy():
    proxy = {"url": "http://proxy.example:3128", "credentialsSecretRef": {"name": "proxy-login"}}
    assert "Secret proxy-login" in describe_repair(location(proxy=proxy), Failure.ACCESS_DENIED)


def test_new_network_that_cannot_search_its_archive_names_the_secret_before_it_is_opened():
    search = BackupSearch(archive="bank", pod="p", result="Failed", message="403", since=at(0))
    unopened = status(backup_searches=[search], volumes=[volume("v")])
    unopened.service.opened_at = None
    archive = ArchiveView("bank", CCFArchiveSpec(network="bank", destination=location()))
    message = add_unrestored_backups(context(unopened, archive=archive), Message())
    assert "Secret keys" in message.steps[0].text
