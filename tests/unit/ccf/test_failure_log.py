import json

import pytest

from ccf_operator.api.status import RefusedAttestation
from ccf_operator.ccf.failure_log import failure_in, refused_attestation

REFUSED = (
    'Join request to bank-0.bank-nodes:8444 returned 401 Bad Request: {"error":{"code":"InvalidQuote","message":'
    '"Quote host data is not authorised"}}. Shutting down node gracefully.'
)
UNPARSED = "An error occurred while parsing the join network response"
NOT_APPENDED = "Exception while processing message <::consensus::ledger_append:2> of size 9"
ABORTED = ("terminate called after throwing an instance of 'std::exception'", "  what():  std::exception")
THROWN = ("terminate called after throwing an instance of 'std::logic_error'", "  what():  Could not bind")


def logged(level: str, text: str) -> str:
    return f"2026-12-25T19:13:03.603795Z 1   [{level:5}] CCF/src/node/node_state.h:696        | {text}"


def as_json(level: str, text: str) -> str:
    where = {"h_ts": "2026-12-25T19:13:03.603795Z", "thread_id": "1", "file": "CCF/src/node/node_state.h"}
    return json.dumps({**where, "level": level, "msg": text}, separators=(",", ":"))


TRUNCATED_LINE = logged("info", "Created join node")[40:]
TO_HOST = logged("fail", "Exception while processing message <AdminMessage::fatal_error_msg:1968599046> of size 258")


@pytest.mark.parametrize(
    ("output", "failure"),
    [
        pytest.param(
            (
                TRUNCATED_LINE,
                logged("info", "Ready"),
                logged("fail", REFUSED),
                logged("fail", UNPARSED),
                REFUSED,
                TO_HOST,
                *ABORTED,
            ),
            (UNPARSED, REFUSED),
            id="a joiner of 7.0.0-dev7 that is refused",
        ),
        pytest.param(
            (REFUSED, logged("fail", REFUSED), *ABORTED, logged("fail", UNPARSED), TO_HOST),
            (UNPARSED, REFUSED),
            id="the streams in another order",
        ),
        pytest.param(
            (as_json("info", "Ready")[40:], REFUSED, as_json("fail", REFUSED), "", as_json("fail", UNPARSED), *ABORTED),
            (UNPARSED, REFUSED),
            id="a log in JSON",
        ),
        pytest.param((TRUNCATED_LINE, logged("fail", NOT_APPENDED), *ABORTED), (NOT_APPENDED,), id="a full disk"),
        pytest.param((logged("info", "Ready"), *THROWN), THROWN, id="an exception that says why"),
        pytest.param(("sh: 1: a | b: not found",), ("sh: 1: a | b: not found",), id="no log of CCF"),
        pytest.param(ABORTED, ABORTED, id="nothing better"),
        pytest.param((), (), id="nothing"),
    ],
)
def test_failure_summary_ends_with_the_cause(output: tuple[str, ...], failure: tuple[str, ...]) -> None:
    assert failure_in("\n".join(output)) == "\n".join(failure)


@pytest.mark.parametrize(
    ("said", "refused"),
    [
        (REFUSED, RefusedAttestation.HOST_DATA),
        ("InvalidQuote: Quote does not contain known enclave measurement", RefusedAttestation.MEASUREMENT),
        ("InvalidQuote: UVM endorsements are not authorised", RefusedAttestation.UVM_ENDORSEMENT),
        ("Exception in ccf::run: Join request to bank-0:8444 returned HTTP status 401", RefusedAttestation.OTHER),
        ("Exception in ccf::run: Join request to bank-0:8444 returned HTTP status 400", None),
        ("Could not read the UVM endorsements", None),
    ],
)
def test_attestation_refusal_is_classified_from_the_error_message(
    said: str, refused: RefusedAttestation | None
) -> None:
    assert refused_attestation(said) is refused


ENVIRONMENT = logged("info", f"Environment: {json.dumps({'HOME': '/', 'PATH': '/bin'}, indent=2)}\n")
PEM = "-----BEGIN CERTIFICATE-----\nMIIBsTCCATegAwIBAgIQ\n-----END CERTIFICATE-----\n"
MULTILINE_RECORDS = {
    "its environment": ENVIRONMENT,
    "the end of its environment": ENVIRONMENT[ENVIRONMENT.index("OME") :],
    "its configuration": logged("info", 'Configuration file /config/config.json:\n{\n  "worker_threads": 1\n}\n'),
    "a certificate": logged("info", f"[global] Now:\n{PEM}"),
    "the end of a certificate": PEM[35:],
    "a stack": logged("info", "Error: no such key\n    at get (journal.js:3)"),
}
PID_FILE = "PID file node.pid already exists. Exiting."
NOT_CREATED = ("Create response is error: 500 INTERNAL_SERVER_ERROR", '{"error":{"code":"InternalError"}}')
NOT_PARSED = (THROWN[0], "  what():  Error validating JSON schema: {", '  "type": 1', "}")
PANIC = ("thread 'main' panicked", "   0: main")
FINAL_OUTPUTS = {
    "a fatal record": ((logged("fatal", PID_FILE),), (PID_FILE,)),
    "a failure of two lines": ((logged("fail", "\n".join(NOT_CREATED)), logged("info", "Stopping")), NOT_CREATED),
    "a full disk": ((logged("fail", NOT_APPENDED), *ABORTED), (NOT_APPENDED,)),
    "a refusal": ((logged("fail", REFUSED), REFUSED, TO_HOST, *ABORTED), (REFUSED,)),
    "a reason that only its host tells": ((REFUSED, TO_HOST, *ABORTED), (REFUSED,)),
    "an exception": (THROWN, THROWN),
    "an exception of several lines": (NOT_PARSED, NOT_PARSED),
    "an exception that overtakes the log": ((*THROWN, logged("info", "Ready")), THROWN),
    "a file that is missing": (("Could not open file a.pem", logged("info", "Ready")), ("Could not open file a.pem",)),
    "those of another program": (PANIC, PANIC),
}


@pytest.mark.parametrize("last_words", FINAL_OUTPUTS)
@pytest.mark.parametrize("before", MULTILINE_RECORDS)
def test_continuation_lines_of_an_earlier_record_are_not_reported_as_the_failure(before: str, last_words: str) -> None:
    output, failure = FINAL_OUTPUTS[last_words]
    assert failure_in("\n".join((MULTILINE_RECORDS[before], *output))) == "\n".join(failure)


@pytest.mark.parametrize(("level", "kept"), [("info", ()), ("fail", ("Not found:", "HOME=/"))])
def test_continuation_lines_do_not_hide_a_later_failure(level: str, kept: tuple[str, ...]) -> None:
    output = logged(level, "Not found:\nHOME=/"), logged("fatal", PID_FILE)
    assert failure_in("\n".join(output)) == "\n".join((*kept, PID_FILE))


TASK_FAILED = "Ledger operations task failed with exception: Failed to write entry to ledger"
STACK = "Stack trace:\n" + "".join(f"  #{n}: ccf::tasks::run() at CCF/src/tasks/worker.h:{n}\n" for n in range(12))


@pytest.mark.parametrize(
    "output",
    [
        pytest.param((logged("fatal", TASK_FAILED), logged("fatal", STACK)), id="7.0.19"),
        pytest.param((as_json("fatal", TASK_FAILED), as_json("fatal", STACK)), id="7.0.19 in JSON"),
        pytest.param(
            (logged("fatal", TASK_FAILED), logged("fatal", "No throw-point stack trace available")), id="none"
        ),
        pytest.param((TASK_FAILED, STACK), id="7.0.24"),
        pytest.param((TASK_FAILED, STACK, logged("info", "Ready")), id="7.0.24, standard output is later"),
    ],
)
def test_a_stack_trace_does_not_hide_why_a_task_failed(output: tuple[str, ...]) -> None:
    assert failure_in("\n".join((TRUNCATED_LINE, logged("info", "Ready"), *output))) == TASK_FAILED
