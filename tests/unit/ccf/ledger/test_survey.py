import json
import re
import shutil
import struct
from contextlib import suppress
from pathlib import Path

import ccf.ledger
import ccf.signatures
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from ccf_operator.ccf.ledger.survey import Survey, survey
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID, recovered_tx_id
from support.ledgers.written_service import WrittenService

LEDGERS = Path(__file__).parents[3] / "fixtures" / "ccf" / "ledgers"
INTACT = ["damaged/intact", "damaged/no-tail", *(f"{s}/n{i}" for s in ("divergent", "lagging") for i in range(3))]


def survey_fixture(name: str) -> Survey:
    return survey([LEDGERS / name / "ledger"])


def recovered_by_ccf(name: str) -> TxID:
    facts = json.loads((LEDGERS / name).parent.joinpath("facts.json").read_text())
    return recovered_tx_id(TxID.parse(facts["recovered"][Path(name).name]["current_service_create_txid"]))


@pytest.mark.parametrize("name", INTACT)
def test_survey_of_an_intact_ledger_ends_at_the_txid_that_ccf_recovered(name: str) -> None:
    found = survey_fixture(name)
    assert (found.last_signed, found.sound, found.problems) == (recovered_by_ccf(name), True, ())
    assert found.recovery_count == 0
    assert found.opened
    assert found.service_key == key_fingerprint(
        (LEDGERS / name).parent.joinpath("previous_service_cert.pem").read_text()
    )


@pytest.mark.parametrize(
    ("name", "sound", "facts"),
    [
        ("committed-chunk-bits-flipped", False, "ledger_116-167.committed 2.115"),
        ("committed-chunk-truncated", False, "ledger_116-167.committed"),
        ("middle-chunk-missing", False, "43 115 ledger_116-167.committed"),
        ("tail-truncated", True, "ledger_168"),
        ("tail-zero-length", True, "ledger_168"),
    ],
)
def test_each_kind_of_damage_is_reported_with_its_file(name: str, sound: bool, facts: str, wording) -> None:
    found = survey_fixture(f"damaged/{name}")
    assert found.sound is sound
    assert len(found.problems) == 1
    assert all(fact in found.problems[0] for fact in facts.split())
    assert found.problems[0] == wording
    assert found.committed_end == 167


@pytest.mark.parametrize("name", ["tail-truncated", "tail-zero-length", "committed-chunk-bits-flipped"])
def test_survey_of_a_damaged_ledger_ends_at_the_txid_that_ccf_recovered(name: str) -> None:
    assert survey_fixture(f"damaged/{name}").last_signed == recovered_by_ccf(f"damaged/{name}")


def read_with_ccf_library(name: str) -> tuple[str, str]:
    """Return the last verified TxID and the last entry that CCF's offline reader reaches before any error."""
    validator = ccf.ledger.LedgerValidator()
    last = ""
    with suppress(ValueError, struct.error, ccf.signatures.InvalidRootException):
        for chunk in ccf.ledger.Ledger([str(LEDGERS / name / "ledger")], committed_only=False):
            for transaction in chunk:
                validator.add_transaction(transaction)  # type: ignore[no-untyped-call]
                last = str(transaction.get_txid())
    return f"{validator.last_verified_view}.{validator.last_verified_seqno}", last


@pytest.mark.parametrize("name", [*INTACT, "damaged/tail-truncated", "damaged/committed-chunk-bits-flipped"])
def test_last_signed_txid_matches_the_ccf_library(name: str) -> None:
    verified, _ = read_with_ccf_library(name)
    assert str(survey_fixture(name).last_signed) == verified


@pytest.mark.parametrize("name", INTACT)
def test_last_entry_matches_the_ccf_library(name: str) -> None:
    _, last = read_with_ccf_library(name)
    assert str(survey_fixture(name).last_entry) == str(last)


def test_fork_with_an_older_view_ranks_lower_despite_a_higher_seqno() -> None:
    isolated, majority = survey_fixture("divergent/n0"), survey_fixture("divergent/n1")
    assert isolated.last_signed is not None
    assert majority.last_signed is not None
    assert isolated.last_signed.seqno > majority.last_signed.seqno
    assert isolated.last_signed < majority.last_signed


def test_empty_directory_is_a_sound_empty_ledger(tmp_path: Path) -> None:
    found = survey([tmp_path])
    assert (found.last_signed, found.last_entry, found.committed_end, found.sound) == (None, None, 0, True)


def test_files_that_are_not_ledger_chunks_are_ignored(tmp_path: Path) -> None:
    shutil.copytree(LEDGERS / "damaged/intact/ledger", tmp_path / "ledger")
    (tmp_path / "ledger" / "lost+found").mkdir()
    (tmp_path / "ledger" / "ledger_168-183.committed.ignored").write_bytes(b"x")
    (tmp_path / "ledger" / "ledger_168-190.committed_prefix").write_bytes(b"x")
    (tmp_path / "ledger" / "notes.txt").write_text("x")
    assert survey([tmp_path / "ledger"]) == survey_fixture("damaged/intact")


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(data=st.data())
@pytest.mark.component
def test_flipped_bit_in_a_committed_file_is_always_detected(tmp_path: Path, data: st.DataObject) -> None:
    ledger = tmp_path / "ledger"
    shutil.rmtree(ledger, ignore_errors=True)
    shutil.copytree(LEDGERS / "damaged/intact/ledger", ledger)
    file = data.draw(st.sampled_from(sorted(ledger.glob("*.committed"))))
    content = bytearray(file.read_bytes())
    content[data.draw(st.integers(0, len(content) - 1))] ^= 1 << data.draw(st.integers(0, 7))
    file.write_bytes(content)
    found = survey([ledger])
    assert not found.sound
    assert found.last_signed is None or found.last_signed < TxID(2, 168)


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(data=st.data())
@pytest.mark.component
def test_truncated_tail_verifies_up_to_the_last_complete_signature(tmp_path: Path, data: st.DataObject) -> None:
    ledger = tmp_path / "ledger"
    shutil.rmtree(ledger, ignore_errors=True)
    shutil.copytree(LEDGERS / "damaged/intact/ledger", ledger)
    tail = ledger / "ledger_168"
    tail.write_bytes(tail.read_bytes()[: data.draw(st.integers(0, tail.stat().st_size - 1))])
    found = survey([ledger])
    assert found.sound
    assert found.last_signed == TxID(2, 167)


@settings(max_examples=30, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(sizes=st.lists(st.sampled_from([0, 50, 40_000, 131_072, 262_144 - 100, 262_144, 700_000]), max_size=12))
@pytest.mark.component
def test_ledger_with_entries_of_any_length_verifies(tmp_path: Path, sizes: list[int]) -> None:
    shutil.rmtree(tmp_path / "ledger", ignore_errors=True)
    service = WrittenService(tmp_path / "ledger")
    service.create()
    for size in sizes:
        service.write({"app.records": {b"key": bytes(size)}})
    service.write({"public:app.records": {b"key": b"in the open"}})
    service.sign()
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.problems) == (TxID(2, len(sizes) + 3), ())


def test_zeros_after_a_power_cut_are_a_torn_tail(tmp_path: Path, wording) -> None:
    shutil.copytree(LEDGERS / "damaged/intact/ledger", tmp_path / "ledger")
    with (tmp_path / "ledger" / "ledger_168").open("ab") as tail:
        tail.write(bytes(4096))
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 183), True)
    assert found.problems[0] == wording


def test_a_forged_signature_in_the_tail_is_damage(tmp_path: Path, wording) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.sign()
    honest = service.signer
    other = WrittenService(tmp_path / "other" / "ledger")
    service.signer = honest._replace(node_key=other.signer.node_key)
    service.write_transactions(2)
    entry = service.store.prepare_signature(service.view, service.signer)
    service.ledger.append_signature(entry.raw)
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 2), False)
    assert re.sub("[0-9a-f]{8,}", "<id>", found.problems[0]) == wording


def test_signature_from_an_unknown_node_is_damage(tmp_path: Path, wording) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.sign()
    service.signer = WrittenService(tmp_path / "other" / "ledger").signer
    service.sign()
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 2), False)
    assert re.sub("[0-9a-f]{8,}", "<id>", found.problems[0]) == wording


def test_configurations_are_the_trusted_nodes_after_each_change(tmp_path: Path) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.set_node_statuses({"b": "Pending"})
    service.set_node_statuses({"b": "Trusted", "c": "Trusted"})
    service.sign()
    service.set_node_statuses({"b": "Retired"})
    service.set_node_statuses({"b": None})
    service.close()
    found = survey([tmp_path / "ledger"])
    alone = frozenset({service.node_id})
    assert [(c.seqno, c.nodes) for c in found.configurations] == [
        (1, alone),
        (3, alone | {"b", "c"}),
        (5, alone | {"c"}),
    ]
    assert found.last_signed == TxID(2, 4)


def test_only_the_last_four_configurations_are_kept(tmp_path: Path) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    for node in "bcdef":
        service.set_node_statuses({node: "Trusted"})
    service.sign()
    service.close()
    assert [c.seqno for c in survey([tmp_path / "ledger"]).configurations] == [3, 4, 5, 6]


def test_a_service_is_opened_once_a_signature_follows_its_open_row(tmp_path: Path) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.sign()
    service.service_status("Open")
    service.ledger.close()
    assert not survey([tmp_path / "ledger"]).opened

    service = WrittenService(tmp_path / "again")
    service.create()
    service.service_status("Open")
    service.sign()
    service.close()
    assert survey([tmp_path / "again"]).opened


@pytest.fixture
def recovered(tmp_path: Path) -> tuple[list[Path], WrittenService]:
    """Write two generations: an open service, and a recovery that has written its first signature."""
    ledgers = [tmp_path / "gen-0", tmp_path / "gen-1"]
    first = WrittenService(ledgers[0])
    first.create()
    first.service_status("Open")
    first.sign(end_chunk=True)
    first.write_transactions(5)
    first.sign()
    first.write_transactions(3)
    first.close()
    ledgers[1].mkdir()
    shutil.copy(ledgers[0] / "ledger_4", ledgers[1] / "ledger_4")
    second = WrittenService(ledgers[1], [ledgers[0]])
    second.store.secrets = first.store.secrets
    second.recover()
    second.sign()
    return ledgers, second


def test_unopened_recovery_is_sound_and_reported_as_not_opened(recovered: tuple[list[Path], WrittenService]) -> None:
    ledgers, service = recovered
    service.close()
    found = survey(ledgers)
    assert (found.last_signed, found.sound, found.problems) == (TxID(4, 11), True, ())
    assert (found.recovery_count, found.service_key, found.opened) == (1, service.service_key, False)


def test_opened_recovery_verifies_when_its_files_keep_the_recovery_suffix(
    recovered: tuple[list[Path], WrittenService],
) -> None:
    ledgers, service = recovered
    service.service_status("Open")
    service.sign(end_chunk=True)
    service.write_transactions(2)
    service.sign(commit=False)
    service.close()
    assert {p.name for p in ledgers[1].iterdir()} == {
        "ledger_4-9.committed",
        "ledger_10-13.committed.recovery",
        "ledger_14.recovery",
    }
    found = survey(ledgers)
    assert (found.last_signed, found.sound, found.problems) == (TxID(4, 16), True, ())
    assert (found.recovery_count, found.opened) == (1, True)


def test_neither_generation_alone_contains_the_recovered_ledger(recovered: tuple[list[Path], WrittenService]) -> None:
    ledgers, service = recovered
    service.close()
    assert survey(ledgers[:1]).last_signed == TxID(2, 9)
    assert not survey(ledgers[1:]).sound


def test_stale_file_within_the_committed_range_is_reported_and_ignored(tmp_path: Path, wording) -> None:
    shutil.copytree(LEDGERS / "damaged/intact/ledger", tmp_path / "ledger")
    shutil.copy(LEDGERS / "divergent/n0/ledger/ledger_53", tmp_path / "ledger" / "ledger_53")
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 183), True)
    assert "ledger_53" in found.problems[0]
    assert found.problems[0] == wording
