"""What a real API server accepts as a schedule, and what a running operator reports about one."""

import json

import httpx

from ccf_operator.api.backup_schedule import CRON_PATTERN
from ccf_operator.api.cel_rules import PATTERNS, SCHEDULE_RULES
from ccf_operator.model import labels
from integration.cel_messages import message_of
from integration.objects import until
from integration.operator_process import operator


def schedule(**spec):
    destination = {"persistentVolumeClaim": {"claimName": "kept"}}
    spec = {"network": "bank", "schedule": "@daily", "retention": {"keepLast": 2}, "destination": destination, **spec}
    return {"apiVersion": labels.API_VERSION, "kind": labels.SCHEDULE_KIND, "metadata": {"name": "daily"}, "spec": spec}


def path(namespace):
    return f"/apis/{labels.API_VERSION}/namespaces/{namespace}/{labels.SCHEDULE_PLURAL}"


def test_the_api_server_checks_the_schedule_and_the_time_zone(administrator, namespace):
    def refusals(**spec):
        answer = administrator.post(path(namespace), params={"dryRun": "All"}, json=schedule(**spec))
        return None if answer.is_success else json.dumps(answer.json()["details"]["causes"])

    for accepted in ("@hourly", "@annually", "@every 1h30m", "@every 1.5h", "0 2 ? * MON", "0  2\t* * *", "0 0 L * *"):
        assert refusals(schedule=accepted) is None
    for refused in ("@reboot", "@every 1d", "@every", "* * * *", "0 0 2 * * *", ""):
        assert PATTERNS[CRON_PATTERN] in refusals(schedule=refused)
    for refused in ("TZ=Europe/Berlin 0 2 * * *", "CRON_TZ=UTC @daily"):
        assert message_of(".spec.schedule", rules=SCHEDULE_RULES) in refusals(schedule=refused)
    for zone in ("UTC", "Etc/GMT+5", "America/Argentina/Buenos_Aires"):
        assert refusals(timeZone=zone) is None
    for zone in ("Mars/Olympus", "Local", "+02:00", "../zoneinfo/UTC", "Europe"):
        assert message_of(".spec.timeZone", rules=SCHEDULE_RULES) in refusals(timeZone=zone)
    assert refusals(timeZone="")


async def test_a_schedule_without_a_network_is_reported_until_it_is_deleted(
    administrator, control_plane, operator_kubeconfig, namespace, tmp_path
):
    administrator.post(path(namespace), json=schedule(timeZone="Asia/Tokyo")).raise_for_status()
    with operator(operator_kubeconfig, namespace, tmp_path / "operator.log") as running:
        async with httpx.AsyncClient(trust_env=False) as http:

            async def series():
                try:
                    text = (await http.get(f"http://127.0.0.1:{running.health_port}/metrics")).text
                except httpx.TransportError:
                    return None
                return [line for line in text.splitlines() if line.startswith("ccf_backup_schedule_")]

            async def is_failing():
                failing = f'ccf_backup_schedule_failing{{namespace="{namespace}",network="bank",schedule="daily"}} 1.0'
                return failing in (await series() or [])

            async def has_no_series():
                return await series() == []

            await until("the metric of a failing schedule", is_failing)
            assert "NoNetwork" in control_plane.kubectl("get", "ccfbs", "--namespace", namespace).stdout.split()
            assert administrator.get(f"{path(namespace)}/daily").json()["status"]["nextAt"].endswith("15:00:00.000Z")
            administrator.delete(f"{path(namespace)}/daily").raise_for_status()
            await until("the removal of its metrics", has_no_series)
