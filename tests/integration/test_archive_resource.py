"""Tests the CCFArchive CRD on a real API server."""

from ccf_operator.api.cel_rules import ARCHIVE_RULES
from ccf_operator.model import labels
from integration.cel_messages import message_of
from integration.objects import until
from integration.operator_process import operator
from support.domain.given_archive import ARCHIVE


def create(administrator, namespace, name, **spec):
    """Create an archive, and return its path."""
    path = f"/apis/{labels.API_VERSION}/namespaces/{namespace}/{labels.ARCHIVE_PLURAL}"
    body = {"apiVersion": labels.API_VERSION, "kind": labels.ARCHIVE_KIND, "metadata": {"name": name}}
    administrator.post(path, json=body | {"spec": ARCHIVE | spec}).raise_for_status()
    return f"{path}/{name}"


def test_api_server_rejects_invalid_changes(administrator, namespace):
    path = create(administrator, namespace, "a", site=None)

    def patch(spec):
        return administrator.patch(path, json={"spec": spec}, headers={"Content-Type": "application/merge-patch+json"})

    patch({"site": "east", "interval": "500ms", "destination": {"prefix": "other"}}).raise_for_status()
    for spec, *rule in (
        ({"site": "west"}, ".spec"),
        ({"site": None}, ".spec"),
        ({"network": "other"}, ".spec.network"),
        ({"interval": "0s"}, ".spec.interval"),
        ({"interval": "61s"}, ".spec.interval"),
        ({"destination": {"s3": None}}, ".spec.destination", "exists_one"),
        ({"destination": {"persistentVolumeClaim": {"claimName": "a"}}}, ".spec.destination", "exists_one"),
        ({"destination": {"s3": {"serviceAccountName": "a"}}}, ".spec.destination", "s3.serviceAccountName"),
    ):
        assert message_of(*rule, rules=ARCHIVE_RULES) in patch(spec).json()["message"]


async def test_second_archive_applies_after_the_first_is_deleted(
    administrator, operator_kubeconfig, namespace, tmp_path
):
    first, second = (create(administrator, namespace, name) for name in "ab")

    async def has_reason(reason):
        return any(one["reason"] == reason for one in administrator.get(second).json()["status"].get("conditions", ()))

    with operator(operator_kubeconfig, namespace, tmp_path / "operator.log"):
        await until("a duplicate", lambda: has_reason("Duplicate"))
        administrator.delete(first).raise_for_status()
        await until("a missing network", lambda: has_reason("NoNetwork"))
