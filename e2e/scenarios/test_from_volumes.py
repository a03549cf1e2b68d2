"""The operator recovers a network from volumes that have no annotations, or whose ledgers were imported."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.versions.upgrades import refused_candidate
from ccf_operator.ccf.versions.version import CCFVersion
from e2e.harness.ledger_files import import_onto_volumes
from e2e.harness.network import INTACT_RESULTS, Network
from e2e.harness.tx_ids import tx_id

NewNetwork = Callable[..., Network]

REAL_LEDGERS = Path(__file__).parents[2] / "tests" / "fixtures" / "ccf" / "ledgers"
"""Ledgers written by real CCF nodes, with the TxID to which each recovers."""
WRITTEN_BY = CCFVersion.parse("7.0.0-dev5")


@pytest.mark.extended
def test_volumes_without_annotations_are_scanned_and_recovered(network: NewNetwork) -> None:
    bank = network().open_with_writer()
    bank.writer.wait_for_more()
    certificate = bank.identity()["service_cert.pem"]
    bank.delete()
    for volume in bank.volumes():
        bank.kubectl.run("annotate", "pvc", volume, "ccf.dev/recovery-")
    bank.create()
    found = _orphaned_volumes(bank, "all volumes are read", lambda volumes: all(v.get("service") for v in volumes))
    _decide(bank, "Adopt", found)
    bank.wait_for(
        "approval is required, because the configuration is unknown", lambda s: s["reason"] == "ApprovalRequired"
    )
    bank.run_approval_command()
    bank.let_members_recover()
    assert bank.identity()["previous_service_cert.pem"] == certificate
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_imported_divergent_ledgers_recover_as_on_real_ccf(network: NewNetwork) -> None:
    bank = network()
    expected = json.loads((REAL_LEDGERS / "divergent" / "facts.json").read_text())["recovered"]
    blocked = _adopt_ledgers(bank, "divergent", sorted(expected))
    recovered = {ledger: candidate.get("txID") for ledger, candidate in blocked.items()}
    assert recovered == {node: annotation["transaction_id"] for node, annotation in expected.items()}
    assert bank.status()["attempt"]["forks"]
    bank.run_approval_command()
    winner = bank.wait_for_winner()["winner"]
    assert winner["txID"] == max(recovered.values(), key=tx_id)
    bank.wait_for_phase("AwaitingMembers")


@pytest.mark.extended
def test_the_intact_one_of_three_imported_ledgers_is_chosen(network: NewNetwork) -> None:
    bank = network()
    broken, shorter = "committed-chunk-bits-flipped", "tail-truncated"
    candidates = _adopt_ledgers(bank, "damaged", ["intact", broken, shorter])
    assert (candidates["intact"]["result"], candidates["intact"]["txID"]) == ("Recovered", "2.183")
    assert candidates[broken]["result"] == "Damaged", candidates[broken]
    assert candidates[shorter]["result"] in INTACT_RESULTS | {"Damaged"}
    assert tx_id(candidates[shorter].get("txID") or "0.0") < (2, 183)
    bank.run_approval_command()
    assert bank.wait_for_winner()["winner"]["volume"] == candidates["intact"]["volume"]
    bank.wait_for_phase("AwaitingMembers")


def _adopt_ledgers(bank: Network, where: str, ledgers: list[str]) -> dict[str, dict[str, Any]]:
    """Import and adopt ledgers of real CCF. Wait until approval is required, and return the candidates by ledger."""
    bank.create()
    [image] = bank.wait_for_phase("AwaitingOpen")["images"]
    if refused_candidate(CCFVersion.parse(image["version"]), WRITTEN_BY) is not None:
        pytest.skip(f"CCF {image['version']} cannot recover ledgers of {WRITTEN_BY}")
    source = dict(zip(sorted(bank.volumes()), ledgers, strict=True))
    given = {volume: [REAL_LEDGERS / where / ledger / "ledger"] for volume, ledger in source.items()}
    import_onto_volumes(bank, given, (REAL_LEDGERS / where / "previous_service_cert.pem").read_text())
    bank.create()
    _decide(
        bank, "Adopt", _orphaned_volumes(bank, "all volumes are found", lambda volumes: len(volumes) == len(source))
    )
    blocked = bank.wait_for("approval is required", lambda s: s["reason"] == "ApprovalRequired")
    return {source[c["volume"]]: c for c in blocked["attempt"]["candidates"]}


def _orphaned_volumes(bank: Network, what: str, check: Callable[[list[dict[str, Any]]], bool]) -> dict[str, Any]:
    """Wait until the orphaned volumes pass the check and have a decision token. Return `orphanedVolumes`."""

    def checked(status: dict[str, Any]) -> bool:
        found = status.get("orphanedVolumes") or {}
        return "token" in found and check(found["volumes"])

    found: dict[str, Any] = bank.wait_for(what, checked)["orphanedVolumes"]
    return found


def _decide(bank: Network, action: str, found: dict[str, Any]) -> None:
    answer = bank.decide(action, found["token"])["status"]
    assert answer["state"] == "Applied", answer
