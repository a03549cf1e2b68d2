from typing import Any

import pytest

from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.api.service_status import Configuration, QuorumStatus, ServiceStatus, Verdict
from ccf_operator.api.status import Condition, NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.presentation.conditions import updated_conditions
from support.domain.given import (
    at,
    attempt,
    claim,
    configuration,
    context,
    record,
    service,
    spec,
    volume,
)
from unit.domain.presentation.running_network import conditions, running


def state(of: NetworkStatus, kind: str, **observed: Any) -> str:
    return conditions(of, **observed)[kind].status


def test_every_condition_has_a_reason_and_the_observed_generation() -> None:
    found = conditions(running())
    assert set(found) == {
        "Ready",
        "Reconciling",
        "Stalled",
        "Progressing",
        "QuorumHealthy",
        "Recoverable",
        "LedgersIntact",
        "RecoveryInProgress",
        "GovernanceRequired",
        "ServiceIdentityChanged",
        "CertificatesExpiring",
        "VolumeFilling",
        "VolumesExpanding",
        "VersionOutdated",
        "FailureTolerant",
        "EvictionProtected",
        "JoinProtected",
        "SevSnpReported",
        "ServicesReady",
        "Durable",
    }
    assert {c.observed_generation for c in found.values()} == {1}
    assert all(c.reason for c in found.values())


def ledgers(of: Configuration | None = None, **checks: dict[str, Any] | None) -> Condition:
    """Return LedgersIntact for these check results of the nodes a, b and c. None means not checked yet."""
    nodes = [record(name, serving=True, joined_at=at(0)) for name in "abc"]
    known = {name: LedgerCheck(at=at(0), generation=0, **{"up_to": "2.5", **(it or {})}) for name, it in checks.items()}
    volumes = [volume(f"v-{name}", check=known[name] if checks[name] is not None else None) for name in checks]
    configured = of or configuration("a", "b", "c")
    return conditions(running(nodes=nodes, volumes=volumes, configuration=configured))["LedgersIntact"]


def test_ledgers_are_intact_only_after_all_are_verified() -> None:
    assert ledgers(a={}, b={}, c={}).status == "True"
    assert ledgers(a={}, b={}, c=None).reason == "NotVerifiedYet"
    found = ledgers(a={}, b={"problem": "PermissionError"}, c={})
    assert (found.status, found.reason) == ("Unknown", "NotReadable")


@pytest.mark.parametrize(
    "storage",
    [{"accessMode": "ReadWriteOncePod"}, {"scrubInterval": "0s"}],
    ids=["exclusive volume", "scrubbing off"],
)
def test_ledger_and_disk_conditions_are_unknown_without_scrubbing(storage: dict[str, str], wording) -> None:
    once = LedgerCheck.model_validate({"at": at(0), "generation": 0, "upTo": "2.5", "freeBytes": 9, "sizeBytes": 10})
    network = running(nodes=[record("a", serving=True)], volumes=[volume("v-a", check=once)])
    found = conditions(network, spec=spec(storage=storage))
    for kind, reason in (("LedgersIntact", "NotScrubbed"), ("VolumeFilling", "NotMeasured")):
        assert (found[kind].status, found[kind].reason) == ("Unknown", reason)
        assert found[kind].message == wording


def test_deleting_a_damaged_node_is_advised_only_if_an_intact_copy_and_a_quorum_remain() -> None:
    damaged = {"damage": "ledger_1-9.committed: …"}
    reported = ledgers(a=damaged, b={}, c=None)
    assert reported.status == "False"
    assert "v-a" in reported.message
    assert damaged["damage"] in reported.message
    assert "kubectl -n default delete pod a" in reported.message
    assert "delete pod" not in ledgers(a=damaged, b=None, c=None).message
    assert "delete pod" not in ledgers(configuration("a", "b", "c", "d", "e"), a=damaged, b={}, c={}).message
    assert "delete pod" not in ledgers(a=damaged, b=damaged, c=damaged).message


def test_ready_requires_all_nodes_to_serve() -> None:
    assert state(running(), "Ready") == "True"
    assert state(running(serving=2), "Ready") == "False"
    assert conditions(running(serving=2))["Ready"].reason == "NodesMissing"
    assert state(running(phase=Phase.DEGRADED, reason="NodesEnded"), "Ready") == "False"


@pytest.mark.parametrize(
    ("verdict", "expected"),
    [
        (Verdict.HEALTHY, "True"),
        (Verdict.DEGRADED, "True"),
        (Verdict.SUSPECTED, "Unknown"),
        (Verdict.LOST, "False"),
        (Verdict.UNKNOWN, "Unknown"),
    ],
)
def test_quorum_condition_follows_the_verdict(verdict: Verdict, expected: str) -> None:
    assert state(running(quorum=QuorumStatus(verdict=verdict)), "QuorumHealthy") == expected


def test_governance_required_is_true_only_for_member_actions() -> None:
    remove = RequiredAction(actor=Actor.MEMBERS, kind=ActionKind.TRUST_OR_REMOVE_NODES)
    assert state(running(required_action=remove), "GovernanceRequired") == "True"
    submit = RequiredAction(actor=Actor.MEMBERS, kind=ActionKind.SUBMIT_SHARES)
    shares = running(phase=Phase.AWAITING_MEMBERS, reason="RecoveryShares", required_action=submit)
    assert state(shares, "GovernanceRequired") == "True"
    release = RequiredAction(actor=Actor.PERSON, kind=ActionKind.RELEASE_MACHINES)
    machines = running(phase=Phase.DEGRADED, reason="QuorumSuspected", required_action=release)
    assert state(machines, "GovernanceRequired") == "False"
    decrypting = running(phase=Phase.AWAITING_MEMBERS, reason="Decrypting")
    assert state(decrypting, "GovernanceRequired") == "False"


def test_recoverable_requires_the_pvc_of_every_trusted_node() -> None:
    assert state(running(), "Recoverable") == "True"
    claims = {f"v-{n}": claim(f"v-{n}") for n in "abc"}
    assert state(running(), "Recoverable", claims={**claims, "v-c": claim("v-c", uid="another")}) == "False"
    del claims["v-c"]
    assert state(running(), "Recoverable", claims=claims) == "False"
    assert state(running(service=ServiceStatus()), "Recoverable") == "False"


def test_reclaim_policy_delete_is_reported_as_a_warning() -> None:
    claims = {f"v-{n}": claim(f"v-{n}", reclaim_policy="Delete") for n in "abc"}
    found = conditions(running(), claims=claims)["Recoverable"]
    assert (found.status, found.reason) == ("True", "VolumesDieWithClaims")


def test_identity_change_and_recovery_set_their_conditions() -> None:
    assert state(running(), "ServiceIdentityChanged") == "False"
    assert state(running(service=service(previous_certificate="PEM")), "ServiceIdentityChanged") == "True"
    assert state(running(attempt=attempt()), "RecoveryInProgress") == "True"


def test_transition_time_changes_only_with_the_condition_status() -> None:
    first = running()
    first.conditions = updated_conditions(context(first), None)
    later = updated_conditions(context(first.model_copy(update={"message": "another word"}), after=60), None)
    assert {c.last_transition_time for c in later} == {at(0)}
    changed = updated_conditions(context(first.model_copy(update={"phase": Phase.DEGRADED}), after=60), None)
    assert {c.type for c in changed if c.last_transition_time == at(60)} == {
        "Ready",
        "Reconciling",
        "Progressing",
    }
