"""Compares the simulator's command line, exit codes and ends of logs with recordings of real processes."""

import json

import pytest

from ccf_operator.ccf.failure_log import failure_in, parse_record, suggests_full_disk
from contract.endings import CASES, Ending
from contract.processes import Processes
from contract.recordings import ENDINGS, RELEASES

RECORDED = {path.parent.name: json.loads(path.read_text()) for path in sorted(RELEASES.glob(f"*/{ENDINGS}"))}
ALL = [(version, case) for version in RECORDED for case in RECORDED[version]]


@pytest.mark.parametrize(("version", "case"), ALL)
async def test_simulated_process_ends_like_the_recorded_one(processes: Processes, version: str, case: str) -> None:
    processes.use_version(version)
    ending = Ending.of(await CASES[case](processes), processes)
    assert ending.shape() == Ending(**RECORDED[version][case]).shape()


@pytest.mark.parametrize(("version", "case"), [one for one in ALL if RECORDED[one[0]][one[1]]["code"]])
def test_operator_finds_the_logged_reason_and_suspects_no_full_disk(version: str, case: str) -> None:
    ending = Ending(**RECORDED[version][case])
    message = failure_in(ending.stdout + ending.stderr)
    first_failure = parse_record(ending.stdout.partition("\n")[0])
    if first_failure is not None and first_failure.level != "info":
        assert first_failure.text in message
    assert not suggests_full_disk(message)


def test_every_case_has_a_recording() -> None:
    assert {case for endings in RECORDED.values() for case in endings} == CASES.keys()
