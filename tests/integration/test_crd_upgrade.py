"""Helm changes the CRD before the new operator runs, so today's CRD must keep what earlier releases stored."""

import asyncio
import json

import pytest

from integration.conftest import OPERATOR_USER, REPOSITORY
from integration.control_plane import running
from integration.manifests import minimal
from integration.objects import until
from support.releases.released import read
from support.releases.released_checkouts import unpack


def first_release_status():
    """Return a recovery with an approved loss, a prior network, an ignored PVC and a node that was rolled back."""
    status = read("7e05a18", "status/awaiting-members.json")
    attempt = status["attempt"]
    attempt["winner"]["approvedLoss"] = ["after-2.7"]
    attempt |= {"givenUp": ["after-2.9"], "unsettled": 1}
    status["nodes"][0] |= {"stop": "Stranded", "strandedSince": status["phaseSince"]}
    prior = {
        "attempt": 1,
        "publicKey": "key",
        "certificate": "PEM",
        "recoveryCount": 1,
        "configuration": status["configuration"],
        "membersOf": {"node": "volume"},
    }
    found = read("7e05a18", "status/volumes-found.json")["found"]
    return status | {"unsettled": prior, "doubted": prior, "disowned": ["uid-9"], "found": found}


@pytest.mark.parametrize(
    ("release", "status"),
    [("7e05a18", first_release_status()), ("4b484d2e", read("4b484d2e", "status/older-volume.json"))],
    ids=["first release", "copies and a placeholder"],
)
async def test_stored_status_survives_the_new_crd_and_a_later_write(release, status, binaries, tmp_path):
    released = unpack(release, tmp_path, "crds") / "crds"
    with running(binaries, tmp_path / "control-plane", OPERATOR_USER) as plane:

        def kubectl(*arguments, stdin=None):
            done = plane.kubectl(*arguments, "--namespace=default", "--output=json", stdin=json.dumps(stdin))
            assert done.returncode == 0, done.stderr
            return json.loads(done.stdout)

        async def serves_new_crd():
            network = await asyncio.to_thread(kubectl, "get", "ccfnetwork", "bank")
            return "userAssignment" in network["spec"]["pods"]  # Neither released CRD has this default.

        plane.install_crds(released / "ccf.dev_ccfnetworks.yaml")
        network = kubectl("create", "--validate=false", "-f", "-", stdin=minimal())
        stored = kubectl("replace", "--subresource=status", "-f", "-", stdin=network | {"status": status})
        assert stored["status"] == status
        assert not await serves_new_crd()

        plane.install_crds(REPOSITORY / "crds/ccf.dev_ccfnetworks.yaml")
        await until("the new CRD", serves_new_crd)
        labelled = kubectl("label", "ccfnetwork", "bank", "team=payments")

    assert labelled["status"] == status
    assert labelled["metadata"]["generation"] == stored["metadata"]["generation"]
