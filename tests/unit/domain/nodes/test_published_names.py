"""Nodes publish their names in cluster DNS or under a suffix, and a joiner waits for its own record."""

import pytest
from pydantic import ValidationError

from ccf_operator.api.node_status import Command, StopReason
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import ApplyServices
from ccf_operator.domain.membership.joiner_planning import WantedJoiners
from ccf_operator.domain.nodes.published_names import awaited_names
from ccf_operator.domain.observation import NamesView, Resolution
from ccf_operator.domain.presentation.message import optional
from ccf_operator.domain.presentation.network_advice import check_node_names
from ccf_operator.domain.spec_digests import revision_digest
from ccf_operator.domain.steps.joiners import plan_joiners
from ccf_operator.model import names
from support.domain import given
from support.domain.given import START, record, spec, status, terminated

HOST = "j.bank-nodes.default.new.test"
LONGEST = ".".join(["a" * 63, "b" * (names.MAX_DNS_SUFFIX - 64)])


def joiner(**fields):
    known = {"dns_suffix": "new.test", "awaits_dns": True, "started_at": START, "join_target": "a"}
    return record("j", **{**known, "join_address": "a.bank-nodes.default.old.test:8444", **fields})


def reconcile(resolution: Resolution | None, after: float = 5, suffix: str | None = "new.test", nodes: int = 2):
    """Reconcile a network with a pending joiner. With `nodes=1`, it replaces the first node in a rollout."""
    first = record("a", joined_at=START, command=Command.START, dns_suffix="old.test")
    second = joiner()
    if nodes == 1:
        first = given.record_with_image("a", joined_at=START, command=Command.START, dns_suffix="old.test")
        second = joiner(
            image=first.image, entrypoint=first.entrypoint, revision=revision_digest(spec(dnsSuffix=suffix))
        )
    answers = {**given.quorum("a", rows={"a": "Trusted", "j": "Pending"}), "j": given.pending("j")}
    return decide(
        given.observation(
            status(first, second, configuration=given.configuration("a")),
            after=after,
            answers=answers,
            spec=spec(nodes=nodes, dnsSuffix=suffix),
            names=NamesView({HOST: resolution} if resolution is not None else {}),
        )
    )


@pytest.mark.parametrize(
    "suffix", ["", ".a", "a.", "a..b", "A.b", "a_b.c", "*.a", "a,b", "-a.b", "10.0.0.1", "a" * 64, f"{LONGEST}b"]
)
def test_an_invalid_suffix_is_rejected(suffix: str) -> None:
    with pytest.raises(ValidationError, match="dnsSuffix"):
        spec(dnsSuffix=suffix)


def test_the_longest_name_is_a_valid_dns_name() -> None:
    node = names.node_name("n" * 40, given.UID, 10**9)
    host = names.host(node, "n" * 40, "s" * 63, "cluster.local", spec(dnsSuffix=LONGEST).dns_suffix)
    assert host.endswith(LONGEST)
    assert len(f"a-{host}") <= 253  # external-dns adds a prefix for its ownership record.
    assert max(map(len, f"a-{host}".split("."))) <= 63


def test_a_new_suffix_is_a_new_revision() -> None:
    assert len({revision_digest(spec(dnsSuffix=suffix)) for suffix in (None, "a.test", "b.test")}) == 3


@pytest.mark.parametrize("new", [None, "new.test"])
@pytest.mark.parametrize(("old", "domain"), [(None, "svc.cluster.local"), ("old.test", "old.test")])
def test_a_joiner_uses_the_name_that_its_target_published(old, domain, new) -> None:
    target = record("a", join_port=8444, dns_suffix=old)
    context = given.context(status(target))
    plan_joiners(context, WantedJoiners(1, target, "PEM", spec(dnsSuffix=new)))
    planned = context.status.nodes[-1]
    assert planned.join_address == f"a.bank-nodes.default.{domain}:8444"
    assert (planned.dns_suffix, planned.awaits_dns) == (new, True if new else None)


def test_the_service_requests_records_for_old_and_new_nodes() -> None:
    assert ApplyServices(("new.test", "old.test")) in reconcile(None).effects


@pytest.mark.parametrize("resolution", [None, *Resolution])
@pytest.mark.parametrize("nodes", [2, 1], ids=["scaling", "rollout"])
def test_members_are_asked_to_trust_a_joiner_only_after_its_name_resolves(resolution, nodes) -> None:
    after = reconcile(resolution, nodes=nodes).status
    assert (after.required_action is not None) is (resolution is Resolution.ADDRESS)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, {HOST}),
        ({"started_at": None}, set()),
        ({"awaits_dns": None}, set()),
        ({"ended": terminated()}, set()),
        ({"stop": StopReason.NOT_NEEDED}, set()),
    ],
)
def test_only_running_joiners_are_looked_up(fields, expected) -> None:
    assert awaited_names(names.NetworkRef("bank", "default", given.UID), [joiner(**fields)]) == expected


@pytest.mark.parametrize(("suffix", "stopped"), [("new.test", False), ("corrected.test", True), (None, True)])
def test_a_joiner_stops_waiting_if_the_spec_no_longer_has_its_suffix(suffix, stopped) -> None:
    waiting = reconcile(Resolution.UNKNOWN, suffix=suffix).status.node("j")
    assert waiting is not None
    assert (waiting.stop is not None) is stopped


def test_dns_record_that_stays_missing_is_reported(wording) -> None:
    assert not reconcile(Resolution.UNKNOWN, after=60).status.obstacles
    after = reconcile(Resolution.UNKNOWN, after=100).status
    assert [one.reason for one in after.obstacles] == [ObstacleReason.NAME_DOES_NOT_RESOLVE]
    assert f"{after.message}\n{after.next_step}" == wording


@pytest.mark.parametrize(("suffix", "setting"), [("old.test", "external-dns"), (None, "spec.dnsSuffix")])
def test_confidential_joiner_that_cannot_reach_its_target_gets_dns_advice(suffix, setting) -> None:
    stuck = joiner(dns_suffix=suffix, awaits_dns=None, own_vm=True, unregistered_since=START)
    observed = given.observation(status(record("a", dns_suffix=suffix), stuck), names=NamesView({}, "corp.example"))
    advice = optional(*check_node_names(observed, [stuck])).next_step
    assert setting in advice
    assert ("clusterDomain" in advice) is (suffix is None)
