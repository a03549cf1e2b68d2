"""The advice for DNS and connectivity problems."""

from typing import Any

import pytest

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import NamesView, Resolution
from ccf_operator.domain.presentation.message import optional
from ccf_operator.domain.presentation.network_advice import check_node_names
from support.domain.given import at, configuration, context, observation, pending, quorum, record, service, status

HOST = "a.bank-nodes.default.svc.cluster.local"


def unregistered() -> NodeRecord:
    """Return a joiner that started at second 0 and has not registered with the service."""
    asks: dict[str, Any] = {"join_target": "a", "join_address": f"{HOST}:8080"}
    return record("j", started_at=at(0), unregistered_since=at(0), **asks)


@pytest.mark.parametrize(
    ("resolution", "search", "in_doubt"),
    [
        (Resolution.UNKNOWN, None, True),
        (Resolution.UNKNOWN, "cluster.local", True),
        (Resolution.UNKNOWN, "corp.example", True),
        (Resolution.ADDRESS, "cluster.local", False),
        (None, None, False),
    ],
)
def test_advice_mentions_the_cluster_domain_only_if_a_name_does_not_resolve(
    resolution: Resolution | None, search: str | None, in_doubt: bool, wording
) -> None:
    names = NamesView({HOST: resolution} if resolution is not None else {}, search)
    steps = check_node_names(context(status(record("a"), unregistered()), names=names).observation, [unregistered()])
    reported = optional(*steps).next_step
    assert ("clusterDomain" in reported) is in_doubt
    assert ("corp.example" in reported) is (search == "corp.example")
    assert "kubectl get networkpolicy -n default" in reported
    assert reported == wording


def test_a_wrong_cluster_domain_is_in_the_message_and_the_next_step(wording) -> None:
    unopened = service(opened_at=None, status="Opening")
    a = record("a", joined_at=at(0), command=Command.START)
    of = status(a, unregistered(), configuration=configuration("a"), service=unopened)
    names = NamesView({HOST: Resolution.UNKNOWN}, "corp.example")
    responses = {**quorum("a", rows={"a": "Trusted"}, status="Opening"), "j": pending("j")}
    reported = decide(observation(of, after=60, answers=responses, names=names)).status
    assert reported.reason == "Joining"
    assert f"{HOST}:8080" in reported.message
    assert reported.message == wording
    assert "clusterDomain" in reported.next_step
    assert "corp.example" in reported.next_step
