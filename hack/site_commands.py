"""Returns what the plugin and kubectl print for a simulated site, for the examples in `hack/output_examples/`."""

import io
import json
import os
from contextlib import redirect_stderr, redirect_stdout
from typing import Any
from unittest.mock import patch

from ccf_operator.api.archive import CCFArchiveStatus
from ccf_operator.api.decision import CCFRecoveryDecisionSpec
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster import waiting
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.network import Archive, Network
from ccf_operator.cli.errors import Exit
from ccf_operator.domain.archive.health import ArchiveFacts, archive_status
from ccf_operator.domain.observation import DecisionView
from ccf_operator.model import labels
from hack.excerpts import COLUMNS, status_screen
from model.site_history import Site  # type: ignore[import-not-found]
from model.steps import site_steps  # type: ignore[import-not-found]
from support.cli.phases import ObservedNetwork, network_object  # type: ignore[import-not-found]

ANSWER = "[y/N]: y"
"""The end of the line with the confirmed prompt."""
_DECISION = "bank-failover-x7k2p"


def _archive_status(site: Site) -> CCFArchiveStatus:
    """Return the status of the site's CCFArchive, which the simulation does not keep."""
    observation = site.observe()
    facts = ArchiveFacts(
        now=site.now,
        generation=1,
        spec=site.archive.spec,
        status=CCFArchiveStatus(),
        older=None,
        network=site.status,
        access_mode=None,
        pods=list(observation.pods.values()),
        reports=observation.archive_reports,
    )
    return archive_status(facts)


def status_output(site: Site) -> str:
    """Return the output of `kubectl ccf status`. It has no pods, so only the sections before `Nodes` are realistic."""
    archive = Archive("bank", site.archive.spec, _archive_status(site))
    network = Network("bank", "default", site.cluster.network_uid, {}, site.status, archive=archive)
    return status_screen(ObservedNetwork(network, {}, site.now))


def failover_output(site: Site, fenced_site: str) -> str:
    """Run `kubectl ccf failover` against the site, confirm its prompt, and return what the terminal shows."""
    terminal = io.StringIO()

    async def kubectl(_: Kubectl, verb: str, kind: str, *_arguments: str, stdin: str = "") -> str:
        return json.dumps(_create_decision(site, stdin) if verb == "create" else _read(site, kind.partition(".")[0]))

    def confirm(question: str, **_options: object) -> bool:
        terminal.write(f"{question} {ANSWER}\n")
        return True

    with (
        patch.object(Kubectl, "run", kubectl),
        patch.object(waiting, "POLL_SECONDS", 0),
        patch.object(waiting, "QUIET_SECONDS", float("inf")),  # The progress lines depend on the real time.
        patch.dict(os.environ, COLUMNS=str(COLUMNS), NO_COLOR="1"),
        patch("sys.stdin"),
        patch("typer.confirm", confirm),
        redirect_stdout(terminal),
        redirect_stderr(terminal),
    ):
        code = run(["failover", "bank", "--fenced-site", fenced_site])
    assert code == Exit.DONE, terminal.getvalue()
    return terminal.getvalue()


def _create_decision(site: Site, manifest: str) -> dict[str, Any]:
    spec = CCFRecoveryDecisionSpec.model_validate(json.loads(manifest)["spec"])
    site.decisions.append(DecisionView(_DECISION, f"uid-{_DECISION}", site.now, spec))
    site.reconcile()
    return {"metadata": {"name": _DECISION}}


def _read(site: Site, plural: str) -> dict[str, Any]:
    """Respond to `kubectl get`. The site advances while the plugin waits for the result of its decision."""
    if plural == labels.DECISION_PLURAL:
        return {"status": site.status.decision(_DECISION).model_dump(mode="json")}
    if plural == labels.PLURAL:
        if site.status.decision(_DECISION) is not None:
            site_steps.run(site, after=1)
        return dict(network_object(site))
    if plural == labels.ARCHIVE_PLURAL:
        archive = {
            "metadata": {"name": "bank", "creationTimestamp": site.now.isoformat()},
            "spec": site.archive.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
            "status": _archive_status(site).model_dump(mode="json", by_alias=True, exclude_none=True),
        }
        return {"items": [archive]}
    return {"items": []}
