import os
import resource
import sys

import pytest

from ccf_operator.inputs import limits
from e2e.bench import footprint
from e2e.bench.result import Footprint, Load
from e2e.harness.running_agents import policy

linux_only = pytest.mark.skipif(sys.platform != "linux", reason="the benchmark reads /proc")


def test_the_policy_changes_only_the_waiting_time():
    assert policy({"virtual": {"hostData": ["ab"]}}) == {
        "mode": "Act",
        "oldServiceDownFor": "0s",
        "attestation": {"acceptVirtual": True, "hostData": ["ab"]},
    }


@linux_only
def test_figures_from_proc_match_the_resource_usage_of_the_process():
    before, found, after = os.times(), footprint.cpu_seconds(os.getpid()), os.times()
    assert before.user + before.system - 0.03 <= found <= after.user + after.system + 0.03
    filled = b"x" * 20 * limits.MIB
    peak = footprint.peak_memory(os.getpid())
    assert len(filled) < peak < 2 * 1024 * resource.getrusage(resource.RUSAGE_SELF).ru_maxrss


def test_a_footprint_has_the_highest_memory_and_the_mean_cpu_share(monkeypatch):
    clock = [100.0]

    class Time:
        monotonic = staticmethod(lambda: clock[0])
        sleep = staticmethod(lambda seconds: clock.insert(0, clock[0] + seconds))

    monkeypatch.setattr(footprint, "time", Time)
    monkeypatch.setattr(footprint, "cpu_seconds", lambda process: clock[0] * process / 8)
    monkeypatch.setattr(footprint, "peak_memory", lambda process: process * 1000)
    assert footprint.measure(Load.IDLE, [1, 3], 20) == Footprint(Load.IDLE, 3000, 0.25)
