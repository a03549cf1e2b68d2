import pytest

from ccf_operator.api.restore_status import BackupSearch
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.site_status import SiteStatus
from ccf_operator.api.spec import AccessMode
from ccf_operator.api.status import NetworkStatus
from support.domain.given import OLD, at, attempt, ended_container, status
from support.domain.given_archive import report, status_after, task_pod

DENIED = {"p": report(failure="AccessDenied")}


def state(of):
    return of.conditions[-1].type, of.conditions[-1].reason, of.lag_seconds


def exited(message):
    return [task_pod(scanner=ended_container(1, message=message))]


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        ({}, ("Ready", "Archiving", 0)),
        ({"reports": {"p": report(lag_seconds=32)}}, ("Ready", "Archiving", 32)),
        ({"reports": {"p": report(lag_seconds=33)}}, ("Reconciling", "Lagging", 33)),
        ({"reports": {"p": report(lag_seconds=1e300)}}, ("Reconciling", "Lagging", 10**9)),
        ({"reports": {"p": report(None)}}, ("Reconciling", "Lagging", 0)),
        ({"reports": DENIED}, ("Stalled", "AccessDenied", 0)),
        ({"pods": exited('{"result": "NoConditionalWrites"}')}, ("Stalled", "NoConditionalWrites", 0)),
        ({"pods": exited("Traceback")}, ("Stalled", "Failed", 0)),
        ({"older": "first"}, ("Stalled", "Duplicate", None)),
        ({"network": None}, ("Reconciling", "NoNetwork", None)),
        ({"network": NetworkStatus()}, ("Reconciling", "Waiting", None)),
        ({"network": status(attempt=attempt())}, ("Reconciling", "Waiting", None)),
        ({"network": status(archive=SiteStatus(role="Superseded"))}, ("Stalled", "Superseded", None)),
        ({"access_mode": AccessMode.READ_WRITE_ONCE_POD}, ("Stalled", "VolumesNotShared", None)),
    ],
)
def test_conditions_and_lag_follow_the_network_and_the_pod(facts, expected):
    assert state(status_after(**facts)) == expected


@pytest.mark.parametrize(
    ("owner", "handed_to", "expected"),
    [
        ("west", None, ("Ready", "Following", 0)),
        ("west", "north", ("Reconciling", "AwaitingTakeover", 200)),
        ("east", None, ("Stalled", "DuplicateSite", 200)),
    ],
)
def test_standby_is_ready_only_if_another_site_runs_the_service(owner, handed_to, expected):
    ownership = {"epoch": 1, "owner": {"uid": "other", "name": owner}, "handedTo": handed_to}
    facts = {"network": status(archive=SiteStatus(role="Standby")), "pods": [task_pod(task="follow")]}
    facts["reports"] = {"p": report(ownership=ownership)}
    assert state(status_after(status_after(**facts), 200, **facts)) == expected


def test_standby_shows_when_the_archive_last_grew():
    standby = {"network": status(archive=SiteStatus(role="Standby")), "pods": [task_pod(task="follow")]}
    found = status_after(None, 3600, reports={"p": report(archived_at=at(5))}, **standby)
    assert (found.lag_seconds, found.archived_at) == (0, at(5))


@pytest.mark.parametrize("missing", [{"pods": []}, {"reports": {}}])
def test_lag_grows_and_the_tx_id_stays_while_no_pod_reports(missing):
    found = status_after(status_after(status_after(), 10, **missing), 100, **missing)
    assert (state(found), str(found.tx_id)) == (("Reconciling", "Starting", 90), "2.20")
    assert state(status_after(found, 700, **missing)) == ("Stalled", "Starting", 690)
    assert state(status_after(found, 700)) == ("Ready", "Archiving", 0)


def test_problem_of_a_working_pod_is_in_the_message():
    [ready] = status_after(reports={"p": report(problem="The snapshot is unusable.")}).conditions
    assert (ready.status, "snapshot is unusable" in ready.message) == ("True", True)


def test_archiver_whose_login_is_refused_names_the_secret():
    assert "refuses the credentials in Secret" in status_after(reports=DENIED).conditions[0].message


def test_failed_search_of_a_new_network_is_reported_instead_of_waiting():
    search = BackupSearch(archive="bank", pod="p", result="Failed", message="403 InvalidAccessKeyId", since=at(0))
    found = status_after(network=NetworkStatus(backup_searches=[search]), pods=[])
    assert state(found) == ("Stalled", "Failed", None)
    assert "403 InvalidAccessKeyId" in found.conditions[0].message


def test_restart_of_a_failing_pod_resets_neither_the_failure_nor_the_lag():
    restarting = status_after(status_after(reports=DENIED), 10, pods=[])
    assert state(restarting) == ("Stalled", "AccessDenied", 10)
    assert state(status_after(restarting, 20, reports=DENIED)) == ("Stalled", "AccessDenied", 20)
    assert state(status_after(restarting, 20, pods=[], generation=2)) == ("Reconciling", "Starting", 20)


@pytest.mark.parametrize(("advances", "lag"), [(False, 121), (True, 1)])
def test_lag_grows_if_the_service_commits_and_the_archiver_sees_nothing(advances, lag):
    found = None
    for seconds in (60, 120, 180):
        mark = HighWaterMark(tx_id=f"2.{seconds}", service=OLD, seen_at=at(seconds))
        reports = {"p": report(f"2.{seconds - 1}" if advances else "2.20")}
        found = status_after(found, seconds + 1, network=status(high_water_mark=mark), reports=reports)
    assert found.lag_seconds == lag


def test_standby_reports_its_slowest_volume_and_the_active_site():
    ownership = {"epoch": 1, "owner": {"uid": "other", "name": "west"}}
    found = status_after(
        network=NetworkStatus(archive=SiteStatus(role="Standby")),
        pods=[task_pod(name, "follow") for name in "ab"],
        reports={"a": report("2.30", ownership=ownership), "b": report("2.9", lag_seconds=4)},
    )
    assert (state(found), str(found.tx_id), found.active_site) == (("Ready", "Following", 4), "2.9", "west")


def test_standby_is_stalled_without_a_heartbeat():
    standby = {"network": status(archive=SiteStatus(role="Standby")), "pods": [task_pod(task="follow")]}
    after = status_after(seconds=200, reports={"p": report(silent_since=at(0))}, **standby)
    assert state(after) == ("Stalled", "NoHeartbeat", 0)
    assert f"since {at(0):%Y-%m-%dT%H:%M:%SZ}" in after.conditions[-1].message


@pytest.mark.parametrize(("role", "reason"), [("Active", "NotOwned"), ("Superseded", "Superseded")])
def test_archive_of_another_network_is_stalled_and_shows_its_end(role, reason):
    site = SiteStatus(role=role, foreign={"location": "here", "service": "theirs", "txID": "2.34"})
    after = status_after(network=status(archive=site), pods=[])
    assert (state(after), str(after.tx_id)) == (("Stalled", reason, None), "2.34")


def test_superseded_site_without_a_record_of_reading_the_archive_does_not_call_it_readable():
    after = status_after(network=status(archive=SiteStatus(role="Superseded")), pods=[])
    assert after.conditions[0].message.startswith("Another CCFNetwork owns the archive.")
