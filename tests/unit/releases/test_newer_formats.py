"""Files that a later release wrote are refused with both versions in the message, and stay untouched."""

import hashlib
import json
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.backup import __main__ as backup_program
from ccf_operator.backup.restoring import NotRestored, read_restored_snapshot, restore
from ccf_operator.backup.verification import verify_volume
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.offline_signing import load
from ccf_operator.contract import backup_report
from ccf_operator.contract.backup_order import Location, Retention, VerifyOrder, dump_order
from ccf_operator.contract.stage_plan import BadPlan, parse_plan
from ccf_operator.contract.stage_report import parse_report
from ccf_operator.model.stored_formats import CHECKPOINT, VOLUME_LAYOUT, NewerFormat
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.checkpoint_file import forget_verified, read_verified
from ccf_operator.stage.scrub import ScrubOrder, scrub
from support.backups.copies import NOON, chunk, copy, order, store_in, wanted, written_on
from support.ledgers.volumes import fingerprints, plan_json, put_ledger, silent

NEWER_FORMAT_EXIT_CODE = 11


def make_newer(file: Path, version: int = 2) -> None:
    """Raise the version of a JSON file, and add a field that this release does not know."""
    file.write_text(json.dumps({**json.loads(file.read_text()), "version": version, "addedLater": True}))


@pytest.fixture
def volume(tmp_path: Path) -> Path:
    """A volume with an intact ledger in generation 0, and a generation 1 that has a newer layout."""
    root = tmp_path / "volume"
    put_ledger(root, 0, "lagging/n2")
    make_newer(put_ledger(root, 1, "lagging/n2") / "manifest.json")
    return root


@pytest.mark.parametrize("content", ['{"version": 2}', '{"version": "2"}', b'\xef\xbb\xbf{"version": 2}'])
def test_a_newer_version_is_refused(content, wording) -> None:
    with pytest.raises(NewerFormat) as refused:
        VOLUME_LAYOUT.check_json(content, "gen-0")
    assert refused.value.found == 2
    assert str(refused.value) == wording


@pytest.mark.parametrize("content", ['{"version": 1}', "{}", '{"version": null}', '{"version": "x"}', "[2]", "{", ""])
def test_other_content_is_left_to_the_reader_of_the_format(content) -> None:
    assert VOLUME_LAYOUT.check_json(content, "gen-0") is None


@pytest.mark.parametrize("command", ["Start", "Join", "Recover"])
@pytest.mark.parametrize("generation", [1, 2])
def test_stage_refuses_a_volume_with_a_newer_layout_and_leaves_it_unchanged(
    volume, tmp_path, command, generation
) -> None:
    plan, log, before = tmp_path / "plan.json", tmp_path / "log", fingerprints(volume)
    plan.write_text(json.dumps(plan_json(generation, command)))
    code = main(["--plan", str(plan), "--volume", str(volume), "--termination-log", str(log)])
    report = parse_report(log.read_text())
    assert (code, report.outcome) == (NEWER_FORMAT_EXIT_CODE, "NewerFormat")
    assert (report.layout_version, report.error) == (2, str(NewerFormat(VOLUME_LAYOUT, 2, "gen-1")))
    assert fingerprints(volume) == before


@pytest.mark.parametrize(
    "arguments",
    [
        "scan",
        "scrub --writable {volume} --generation 0 --keep-snapshots 1 --whole --remove 1",
        "compare --writable {volume} --generation 0",
        "send --plan {plan} --generation 0 --to 127.0.0.1",
        "backfill --plan {plan} --writable {volume} --progress 127.0.0.1:0",
    ],
    ids=lambda arguments: arguments.split()[0],
)
def test_helper_pods_refuse_a_newer_volume(volume, tmp_path, arguments) -> None:
    plan, log, before = tmp_path / "plan.json", tmp_path / "log", fingerprints(volume)
    plan.write_text(json.dumps(plan_json(0, "Join", history={"token": "token"})))
    given = [word.format(volume=volume, plan=plan) for word in arguments.split()]
    assert main([*given, "--volume", str(volume), "--termination-log", str(log)]) == NEWER_FORMAT_EXIT_CODE
    assert log.read_text() == str(NewerFormat(VOLUME_LAYOUT, 2, "gen-1"))
    assert fingerprints(volume) == before


def test_the_backup_program_refuses_a_newer_volume(volume, tmp_path) -> None:
    store, before = store_in(tmp_path / "store"), fingerprints(volume)
    for use in (
        lambda: copy(volume, store, order("first")),
        lambda: verify_volume(volume, 0, silent),
        lambda: read_restored_snapshot(volume, silent),
        lambda: restore(volume, wanted(), store, silent),
    ):
        with pytest.raises(NewerFormat):
            use()
    assert fingerprints(volume) == before
    assert not store.manifest_names()


def test_a_newer_stage_plan_is_refused() -> None:
    with pytest.raises(BadPlan, match=r"version 2\b.*version 1\b"):
        parse_plan(json.dumps(plan_json(1, version=2)))


def test_a_newer_checkpoint_is_neither_used_nor_replaced(tmp_path, capsys) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    first = scrub(tmp_path, tmp_path, ScrubOrder(0, 1), silent)
    file = tmp_path / "verified" / "ledger.json"
    body = json.dumps({**json.loads(file.read_bytes().partition(b"\n")[2]), "version": CHECKPOINT.version + 1}).encode()
    file.write_bytes(newer := hashlib.sha256(body).hexdigest().encode() + b"\n" + body)

    assert read_verified(tmp_path).files == ()
    again = scrub(tmp_path, tmp_path, ScrubOrder(0, 1), silent)
    forget_verified(tmp_path)
    assert (again.up_to, again.damage) == (first.up_to, None)
    assert file.read_bytes() == newer
    assert str(NewerFormat(CHECKPOINT, CHECKPOINT.version + 1, "the checkpoint")) in capsys.readouterr().out


@pytest.fixture
def newer_backup(tmp_path: Path) -> Path:
    """A directory with the backups `older` and `newer` of `source`. The second has a newer manifest."""
    with written_on(tmp_path / "source") as service:
        chunk(service)
    directory = tmp_path / "store" / "bank"
    for name in ("older", "newer"):
        copy(tmp_path / "source", store_in(directory), order(name, schedule="daily"))
    [manifest] = directory.rglob("newer*")
    make_newer(manifest)
    return directory


@pytest.mark.parametrize(("name", "error"), [("newer", NewerFormat), (None, NotRestored)])
def test_a_restore_neither_reads_nor_skips_a_newer_backup(newer_backup, tmp_path, name, error) -> None:
    (target := tmp_path / "target").mkdir()
    with pytest.raises(error, match=r"version 2\b.*version 1\b"):
        restore(target, wanted(name), store_in(newer_backup), silent)
    assert fingerprints(target) == {}


def test_a_newer_backup_is_not_reported_as_damaged(newer_backup, tmp_path) -> None:
    log, verify = tmp_path / "log", dump_order(VerifyOrder(Location(prefix="bank"), "newer"))
    paths = ["--store", str(newer_backup.parent), "--scratch", str(tmp_path / "scratch"), "--termination-log", str(log)]
    assert backup_program.main(["verify", "--order", verify, *paths]) == 1
    report = backup_report.parse_report(log.read_text())
    assert report.verified is None
    assert "version 2" in report.problem
    assert "version 1" in report.problem


@pytest.mark.parametrize("name", ["newer", "next"])
def test_a_copy_neither_replaces_nor_expires_a_newer_backup(newer_backup, tmp_path, name) -> None:
    before = fingerprints(newer_backup)
    scheduled = order(name, schedule="daily", retention=Retention(keep_last=1))
    report = copy(tmp_path / "source", store_in(newer_backup), scheduled, NOON + timedelta(days=9))
    assert "version 2" in report.problem
    assert "version 1" in report.problem
    assert before.items() <= fingerprints(newer_backup).items()


@pytest.mark.parametrize("other_fields", [True, False])
def test_the_plugin_refuses_a_newer_prepared_message(tmp_path, other_fields) -> None:
    released = Path(__file__).parents[2] / "fixtures" / "releases" / "b6311d00" / "prepared" / "vote"
    file = tmp_path / "vote"
    file.write_text(released.read_text() if other_fields else "{}")
    make_newer(file, 99)
    with pytest.raises(Failure, match=r"version 99\b.*version 1\b") as refused:
        load(file)
    assert refused.value.code is Exit.USAGE
