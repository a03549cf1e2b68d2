"""Builds a network of two nodes for the tests of volume scrubbing."""

from typing import Any

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.contract.scrub_report import ScrubReport
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import ContainerView, PodView
from ccf_operator.domain.volumes.scrubbing import scrub_changes
from ccf_operator.model import labels, names
from support.domain.given import (
    START,
    at,
    claim,
    context,
    pod,
    record,
    spec,
    status,
    volume,
)

HOUR = 3600.0
HOURLY = {"scrubInterval": "1h"}
NODES = [record(name, serving=True, joined_at=START) for name in "ab"]
SCRUB = names.scrubber("a")


def check(**fields: Any) -> LedgerCheck:
    return LedgerCheck(
        **{"at": START, "generation": 0, "whole_at": START, "committed": "2.0", "up_to": "2.0", **fields}
    )


def network(*checks: LedgerCheck | None, committed: int = 50, **fields: Any) -> NetworkStatus:
    """Return the status of two running nodes. `checks` are the ledger checks of their volumes."""
    volumes = [volume(f"v-{one.name}", check=it) for one, it in zip(NODES, checks or (None, None), strict=True)]
    mark = HighWaterMark(tx_id=f"2.{committed}", service="0", seen_at=START)
    known = {"phase": Phase.RUNNING, "high_water_mark": mark, "volumes": volumes}
    return status(*(one.model_copy(deep=True) for one in fields.pop("nodes", NODES)), **{**known, **fields})


def scrubber(**fields: Any) -> PodView:
    running = {"scanner": ContainerView(running=True), "ccf": ContainerView(), "stage": ContainerView()}
    return pod(SCRUB, **{"labels": {labels.ROLE: labels.Role.SCRUBBER.value}, **running, **fields})


def context_with(
    of: NetworkStatus, *pods: PodView, after: float = 60, storage: dict[str, str] = HOURLY, going: str = ""
) -> Draft:
    wanted = spec(storage=storage, snapshots={"txCount": 100})
    claims = {it.name: claim(it.name, deleting=it.name in going) for it in of.volumes}
    return context(of, now=at(after), pods={one.name: one for one in pods}, spec=wanted, claims=claims)


def changes(of: NetworkStatus, *pods: PodView, **fields: Any) -> list[Effect]:
    return list(scrub_changes(context_with(of, *pods, **fields)))


def report(**fields: Any) -> ScrubReport:
    known = {"whole": True, "up_to": "2.480", "damage": None, "snapshots": 2, "newest_snapshot": 400}
    known["snapshot_bytes"] = 5
    return ScrubReport(**{**known, "ledger_bytes": 5, "free_bytes": 7, "size_bytes": 9, **fields})
