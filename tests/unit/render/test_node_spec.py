"""The inputs that are required to render a node. Guessing a missing one would start the wrong process."""

from typing import Any

import pytest

from ccf_operator.api.node_status import Command, Ended, TerminationEvidence
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.render.node_spec import NotRenderable, order
from support.specs.orders import INPUTS, NETWORK, NODE, NOW, PLATFORM, order_of, spec, status


def render_error(wanted: NetworkStatus, inputs: SpecReferences = INPUTS, node: str = NODE) -> str:
    with pytest.raises(NotRenderable) as caught:
        order(PLATFORM, NETWORK, spec(), wanted, inputs, node)
    return str(caught.value)


def test_node_without_a_record_is_not_rendered(wording) -> None:
    assert render_error(status(Command.START), node="bank-0a1b2-9") == wording


def test_candidate_without_an_attempt_is_not_rendered(wording) -> None:
    orphan = status(Command.RECOVER)
    orphan.attempt = None
    assert render_error(orphan) == wording


def test_candidate_without_a_lineage_is_not_rendered(wording) -> None:
    empty = status(Command.RECOVER)
    assert empty.attempt is not None
    empty.attempt.candidates[0].lineage = []
    assert render_error(empty) == wording


@pytest.mark.parametrize("command", [Command.JOIN, Command.RECOVER])
def test_node_without_a_service_certificate_is_not_rendered(command: Command, wording) -> None:
    bare = status(command)
    bare.nodes[0].service_certificate = None
    assert render_error(bare) == wording


def test_joiner_without_a_join_address_is_not_rendered(wording) -> None:
    lonely = status(Command.JOIN)
    lonely.nodes[0].join_address = None
    assert render_error(lonely) == wording


def test_first_node_with_missing_inputs_is_not_rendered(wording) -> None:
    missing = SpecReferences(problems=("ConfigMap constitution does not exist",))
    assert missing.problems[0] in render_error(status(Command.START), missing)
    assert render_error(status(Command.START), SpecReferences()) == wording


def test_candidate_gets_the_recovery_count_and_configuration_from_its_attempt() -> None:
    wanted = status(Command.RECOVER)
    wanted.service.recovery_count = 7
    ordered = order(PLATFORM, NETWORK, spec(), wanted, INPUTS, NODE)
    assert ordered.recovery_count == 2
    assert ordered.configuration == ("n1", "n2", "n3")


@pytest.mark.parametrize(
    ("fields", "fact"),
    [
        ({"ccfVersion": "8.0.0"}, "8.0.0"),
        ({"ccfVersion": "7.0.5", "ledger": {"maxTransactionSize": "1MB"}}, "7.0.13"),
        ({"ledger": {"maxTransactionSize": "1MB"}}, "spec.ccfVersion"),
    ],
)
def test_node_with_an_unsupported_version_or_setting_is_not_rendered(
    fields: dict[str, Any], fact: str, wording
) -> None:
    with pytest.raises(NotRenderable, match=fact) as refused:
        order_of(Command.START, **fields)
    assert str(refused.value) == wording


def test_peer_version_comes_from_its_report_a_shared_image_or_the_default() -> None:
    wanted = status(Command.JOIN)
    own = wanted.nodes[0]
    own.image, own.entrypoint = "registry.example/app:7", ["/bin/app"]
    named = spec(ccfVersion="7.0.22", command=own.entrypoint)
    own.spec_digest = pod_spec_digest(named)
    others: dict[str, dict[str, Any]] = {
        "same image": {"image": own.image},
        "has spoken": {"image": "other", "ccf_version": "ccf-6.0.28"},
        "silent": {"image": "other"},
        "gone": {
            "image": "other",
            "ccf_version": "ccf-6.0.1",
            "ended": Ended(evidence=TerminationEvidence.CONTAINER_TERMINATED, at=NOW),
        },
    }
    wanted.nodes += [own.model_copy(update={"name": name, **changes}) for name, changes in others.items()]

    ordered = order(PLATFORM, NETWORK, named, wanted, INPUTS, NODE)
    assert {str(version) for version in ordered.peer_versions} == {"7.0.22", "6.0.28", "7.0.0-dev5"}


def test_node_is_rendered_for_its_recorded_image_version() -> None:
    wanted = status(Command.JOIN)
    wanted.nodes[0].image_version = "7.0.13"
    ordered = order(PLATFORM, NETWORK, spec(ledger={"maxTransactionSize": "1MB"}), wanted, INPUTS, NODE)
    assert str(ordered.version) == "7.0.13"
