"""A cluster in memory for the tests of a drill."""

import json

import pytest

from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.model import labels

BUCKET = {"s3": {"bucket": "ledgers"}}


def related(kind, destination=BUCKET, name="nightly", spec=None, **status):
    """Return a backup, a schedule or an archive of the network `bank`."""
    metadata = {"name": name, "creationTimestamp": "2026-01-01T00:00:00Z", "labels": {}}
    spec = {"network": "bank", "destination": destination, **(spec or {})}
    return {"kind": kind, "metadata": metadata, "spec": spec, "status": status}


def singular(kind):
    return kind.partition(".")[0].lower().removesuffix("s")


class Cluster:
    """Answers kubectl commands from objects in memory. `errors` holds what a verb raises for a kind."""

    def __init__(self):
        self.objects = {}
        self.errors = {}
        self.operator = lambda _network: {}
        """Returns the status of a network that was just created."""

    def add(self, kind, name, marks=None, **fields):
        metadata = {"name": name, "namespace": "prod", "uid": name, "labels": marks or {}, "annotations": {}}
        self.objects[kind, name] = {"metadata": metadata, "spec": {}, **fields}

    def put(self, raw):
        self.objects[singular(raw["kind"]), raw["metadata"]["name"]] = raw

    def add_claim(self, name, network, policy="Delete"):
        marks = {labels.MANAGED_BY: "ccf-operator"} | ({labels.NETWORK: network} if network else {})
        self.add("pvc", name, marks, spec={"volumeName": name})
        self.add("persistentvolume", name, spec={"persistentVolumeReclaimPolicy": policy})

    def names(self, kind):
        return {name for found, name in self.objects if found == kind}

    async def run(self, verb, kind, *words, stdin=None, on_warning=None):
        kind = singular(kind)
        if error := self.errors.get((verb, kind)):
            raise error
        if verb == "create":
            if kind != "--dry-run=server":
                self._create(json.loads(stdin))
            return stdin
        found = [self.objects[kind, name] for name in self.names(kind) if self._matches(kind, name, words)]
        for raw in found:
            if verb == "delete":
                del self.objects[kind, raw["metadata"]["name"]]
            elif verb == "annotate":
                raw["metadata"]["annotations"].update([words[-2].split("=", 1)])
        return json.dumps({"items": found}) if words[0] == "--selector" else "".join(map(json.dumps, found))

    def _create(self, raw):
        status = self.operator(raw) if raw["kind"] == labels.KIND else {}
        self.add(singular(raw["kind"]), raw["metadata"]["name"], raw["metadata"]["labels"], status=status)

    def _matches(self, kind, name, words):
        if words[0] != "--selector":
            return name in words
        key, _, value = words[1].partition("=")
        marks = self.objects[kind, name]["metadata"]["labels"]
        if key.startswith("!"):
            return key[1:] not in marks
        return not key or (key in marks and value in ("", marks[key]))


@pytest.fixture
def cluster(monkeypatch):
    cluster = Cluster()
    monkeypatch.setattr(Kubectl, "run", cluster.run)
    monkeypatch.setattr("ccf_operator.cli.drill.inventory.HEARTBEAT_SECONDS", 0)
    return cluster
