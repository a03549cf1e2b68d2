from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator.api.site_status import SiteStatus
from ccf_operator.controller.archives import Archives, Progress
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.object_tasks import ObjectKey
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.kube.definitions import Definitions
from ccf_operator.kube.errors import Forbidden, NotServed, Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.watch_cache import CachedReads, WatchCache
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from support.domain.given import UID, at, spec, status
from support.domain.given_archive import ARCHIVE, task_pod
from unit.controller.api_server import ApiServer

ARCHIVES = f"/apis/{labels.API_VERSION}/namespaces/default/{labels.ARCHIVE_PLURAL}"


def stored(kind, name, created=0, metadata=None, **parts):
    known = {"namespace": "default", "name": name, "uid": name, "creationTimestamp": at(created).isoformat()}
    return {"kind": kind, "metadata": {**known, "generation": 1, "resourceVersion": "1", **(metadata or {})}, **parts}


def network(**fields):
    return stored(labels.KIND, "bank", metadata={"uid": UID}, spec=to_wire(spec()), status=to_wire(status(**fields)))


async def observe(gateway, **fields):
    return await Observer(gateway, member=OperatorMember(gateway.get_secret)).observe(network(**fields))


async def test_progress_is_written_rarely_and_only_news_wakes_the_network():
    server, cache, metrics, progress, path = ApiServer(), WatchCache(), Metrics(), Progress(), f"{ARCHIVES}/a"
    clock, wake, ask = Mock(), Mock(), AsyncMock()
    archives = Archives(CachedReads(cache, Gateway(server)), clock, metrics, wake, ask)
    server.replace(path, stored(labels.ARCHIVE_KIND, "a", spec=ARCHIVE))
    owner = labels.owner_reference(NetworkRef("bank", "default", UID))
    metadata = {"labels": {**task_pod().labels, labels.NETWORK: "bank"}, "ownerReferences": [owner]}
    running = {
        "podIP": "10.0.0.1",
        "containerStatuses": [{"name": "scanner", "state": {"running": {"startedAt": None}}}],
    }
    for raw in (network(), stored("Pod", "p", metadata=metadata, spec={}, status=running)):
        cache.show({"type": "ADDED", "object": raw})

    async def poll(seconds, answer, event="MODIFIED"):
        """Return whether the worker wrote the status, and whether it woke the network."""
        before, clock.return_value, ask.return_value = server.objects[path], at(seconds), answer
        wake.reset_mock()
        cache.show({"type": event, "object": before})
        await archives.reconcile(ObjectKey.of(before), "bank", progress)
        return server.objects[path] != before, wake.called

    assert await poll(0, {"txId": "2.20"}) == (True, True)
    assert await poll(2, {"txId": "2.30"}) == (False, False)
    assert b'ccf_archive_seqno{archive="a",namespace="default",network="bank"} 30.0' in metrics.exposition()
    assert await poll(6, {"txId": "2.30"}) == (True, False)
    assert await poll(600, {"txId": "2.30"}) == (False, False)
    assert await poll(602, {"txId": "2.30", "ownership": {"epoch": 2, "owner": {"uid": UID}}}) == (False, True)
    assert await poll(604, None) == (False, False)
    assert await poll(614, ["nonsense"]) == (True, True)
    assert await poll(616, {"txId": "2.30"}) == (True, True)
    assert list(archives.reports) == ["p"]
    assert await poll(618, None, "DELETED") == (False, True)
    assert (archives.reports, metrics.archives.samples, server.read) == ({}, {}, [])


async def test_oldest_archive_of_the_network_applies():
    server = ApiServer()
    for name, created, of in (("a", 2, "bank"), ("b", 1, "bank"), ("c", 0, "other")):
        server.replace(f"{ARCHIVES}/{name}", stored(labels.ARCHIVE_KIND, name, created, spec=ARCHIVE | {"network": of}))
    assert (await observe(Gateway(server))).archive.name == "b"


@pytest.mark.parametrize("error", [Forbidden, NotServed, Unavailable])
async def test_failed_read_means_no_archive_only_if_archives_are_neither_installed_nor_in_use(error):
    gateway = Gateway(ApiServer())
    gateway.list_archives = AsyncMock(side_effect=error("failed"))
    with pytest.raises(error):
        await observe(gateway, archive=None if error is Unavailable else SiteStatus(role="Active"))
    if error is not Unavailable:
        assert (await observe(gateway)).archive is None


async def test_archives_are_watched_only_with_permission_and_are_not_needed_for_readiness():
    plurals = (
        labels.PLURAL,
        labels.DECISION_PLURAL,
        labels.BACKUP_PLURAL,
        labels.SCHEDULE_PLURAL,
        labels.ARCHIVE_PLURAL,
    )
    gateway = AsyncMock(Gateway)
    gateway.served_resources.return_value = {*plurals, *(f"{one}/status" for one in plurals)}
    gateway.served_schemas.return_value = {}
    definitions = Definitions(gateway)
    for allowed in (False, True, False):
        gateway.may_list.return_value = allowed
        definitions.refresh()
        await definitions.check()
        assert (labels.ARCHIVE_KIND in definitions.served, definitions.problems) == (allowed, ())


async def test_restore_drill_does_not_observe_an_archive_that_names_it():
    server = ApiServer()
    server.replace(f"{ARCHIVES}/a", stored(labels.ARCHIVE_KIND, "a", spec=ARCHIVE))
    gateway = Gateway(server)
    assert (await observe(gateway)).archive is not None
    drill = network(restore_drill={})
    drill["spec"]["restoreDrill"] = {"source": ARCHIVE["destination"]}
    assert (await Observer(gateway, member=OperatorMember(gateway.get_secret)).observe(drill)).archive is None
