"""`check` reports an operator member that cannot act."""

from datetime import UTC, datetime
from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.reasons import MemberReason
from ccf_operator.api.spec import CCFNetworkSpec, Governance
from ccf_operator.api.status import Condition, NetworkStatus
from ccf_operator.cli.cluster.operator_pods import OperatorPod
from ccf_operator.cli.new_network.secret_access import secret_access
from ccf_operator.cli.preflight.findings import Refused
from ccf_operator.cli.preflight.manifest import parse_manifest
from ccf_operator.cli.preflight.operator_member import check_operator_member
from support.cli.screens import reported

OPERATOR = OperatorPod("ops", "pod", "image", None, service_account="ccf")
SPEC = CCFNetworkSpec.model_construct(
    governance=Governance.model_validate({"operatorMember": {"secretRef": {"name": "key"}}})
)
ROLE, BINDING = secret_access("bank", "key", [("ops", "ccf")])
[RULE] = ROLE["rules"]
HARMLESS = {
    MemberReason.USABLE: ("True", "pass"),
    MemberReason.NOT_ASKED: ("Unknown", "skipped"),
    MemberReason.NOT_ACTIVE: ("False", "warning"),
}


@pytest.mark.parametrize("reason", MemberReason)
def test_every_reason_that_needs_a_correction_fails(reason):
    status, expected = HARMLESS.get(reason, ("False", "failure"))
    condition = Condition(
        type="OperatorMemberUsable",
        status=status,
        reason=reason,
        message="The cause.",
        last_transition_time=datetime(2027, 1, 1, tzinfo=UTC),
    )
    [found] = reported(NetworkStatus(conditions=[condition]), SPEC)
    assert found.result == expected
    assert expected == "pass" or "The cause." in found.message


async def access(objects, *, allowed=False, operator=OPERATOR):
    cluster = AsyncMock()
    cluster.may_read_secret.return_value = allowed
    manifest = parse_manifest(objects, "file", "prod", enforced=False)
    [found] = await check_operator_member(cluster, manifest, "prod", SPEC, operator)
    return found.result


@pytest.mark.parametrize(
    ("role", "binding", "expected"),
    [
        pytest.param({}, {}, "pass", id="as init writes them"),
        pytest.param({"rules": [RULE | {"resourceNames": None, "verbs": ["*"]}]}, {}, "pass", id="all Secrets"),
        pytest.param({}, {"subjects": [{"kind": "Group", "name": "system:serviceaccounts:ops"}]}, "pass", id="group"),
        pytest.param({"rules": [RULE | {"resourceNames": ["other"]}]}, {}, "failure", id="other Secret"),
        pytest.param({"rules": [RULE | {"verbs": ["list"]}]}, {}, "failure", id="other verb"),
        pytest.param({}, {"subjects": [{"kind": "ServiceAccount", "name": "ccf"}]}, "failure", id="other namespace"),
        pytest.param({}, {"roleRef": {"kind": "Role", "name": "other"}}, "failure", id="other Role"),
        pytest.param({"rules": [7, {"verbs": 7}]}, {"subjects": "ccf"}, "failure", id="malformed"),
    ],
)
async def test_manifest_must_bind_the_operator_to_the_secret(role, binding, expected):
    assert await access([ROLE | role, BINDING | binding]) == expected


async def test_cluster_decides_if_the_manifest_grants_nothing():
    assert await access([], allowed=True) == "pass"
    assert await access([], allowed=Refused("no", forbidden=True)) == "skipped"
    assert await access([], operator=None) == "skipped"
