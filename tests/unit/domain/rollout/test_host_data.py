from __future__ import annotations

import pytest

from ccf_operator.domain.rollout.host_data import application_file
from unit.domain.given import spec


@pytest.mark.parametrize(
    ("command", "application"),
    [
        ("/app/bank --verbose", "/app/bank"),
        ("cchost --enclave-file /app/bank.so", "/app/bank.so"),
        ("cchost --enclave-file=/app/bank.so", "/app/bank.so"),
        ("cchost --enclave-file", "cchost"),
        ("/bin/sh -c /app/bank", None),
        ("/app/start.sh", None),
    ],
)
def test_the_application_is_the_program_or_what_that_loads(command: str, application: str | None) -> None:
    assert application_file(spec(command=command.split())) == application
