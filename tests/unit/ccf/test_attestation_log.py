import json

import pytest

from ccf_operator.ccf.attestation_log import Attested, attested_in
from unit.ccf.logged_attestation import CPUID, HOST_DATA, MEASUREMENT, REPORT, TCB, line


def virtual(host_data: object) -> str:
    return line(json.dumps({"host_data": host_data}).encode(), "Insecure_Virtual")


@pytest.mark.parametrize(
    ("output", "attested"),
    [
        pytest.param(
            f"[info ] | Ready\n[info ] | {line()}\n", Attested(HOST_DATA, MEASUREMENT, CPUID, TCB), id="SEV-SNP"
        ),
        pytest.param(json.dumps({"msg": line()}), Attested(HOST_DATA, MEASUREMENT, CPUID, TCB), id="a log in JSON"),
        pytest.param(virtual(HOST_DATA), Attested(HOST_DATA), id="virtual"),
        pytest.param(virtual("'; rm -r ~ #".ljust(64)), None, id="no digest"),
        pytest.param(virtual(7), None, id="no text"),
        pytest.param(line()[:1001], None, id="cut off"),
        pytest.param(line(REPORT[:300]), None, id="too short"),
        pytest.param(line(platform="OE_SGX_v1"), None, id="another platform"),
        pytest.param("Created join node", None, id="not logged"),
    ],
)
def test_attestation_is_parsed_only_from_a_valid_log_line(output: str, attested: Attested | None) -> None:
    assert attested_in(output) == attested
