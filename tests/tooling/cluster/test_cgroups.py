"""What the cluster writes to cgroup v2, on a copy of its files. `make demo-vm` uses a real kernel."""

import pytest

from e2e.cluster import cgroups, disk_limits, prerequisites


@pytest.fixture
def offer(tmp_path, monkeypatch):
    monkeypatch.setattr(cgroups, "_MOUNT", tmp_path)

    def offer(controllers):
        groups = [tmp_path, tmp_path / "cluster", tmp_path / "cluster/machine"]
        for group in groups:
            group.mkdir(exist_ok=True)
            (group / "cgroup.controllers").write_text(controllers)
        return groups

    return offer


@pytest.mark.parametrize("useful", ["cpuset cpu io memory hugetlb pids", "cpuset cpu memory pids"])
def test_every_level_delegates_the_offered_controllers_that_the_cluster_uses(offer, useful):
    groups = offer(f"{useful} rdma misc")
    cgroups.create("cluster/machine")
    for group in groups:
        assert set((group / "cgroup.subtree_control").read_text().split()) == {f"+{one}" for one in useful.split()}
    assert prerequisites.control_groups() is None


def test_a_disabled_controller_is_named(offer):
    offer("cpuset cpu io pids")
    assert "controllers: memory." in prerequisites.control_groups()


def test_a_disk_is_limited_in_both_directions(offer):
    group = offer("io")[-1]
    assert disk_limits.are_available()
    disk_limits.limit("cluster/machine", "7:3", 1000)
    assert (group / "io.max").read_text() == "7:3 rbps=1000 wbps=1000"


def test_write_requests_are_limited_without_naming_the_other_limits(offer):
    group = offer("io")[-1]
    disk_limits.limit_write_requests("cluster/machine", "7:3", 200)
    assert (group / "io.max").read_text() == "7:3 wiops=200"
