"""Judges whether a recovery and the Services fit in the namespace's ResourceQuotas.

Dry runs cannot show this, because each is counted alone and on top of the nodes that a recovery would stop.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from fractions import Fraction

from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.cli.preflight.quota_usage import amount, largest, total
from ccf_operator.contract.archive import Task
from ccf_operator.model import labels

RECOVERY, NEW_VOLUMES, SERVICES = "quota.recovery", "quota.new-volumes", "quota.services"

_CONFIG_MAP: Object = {"kind": "ConfigMap"}


@dataclass(frozen=True)
class Demand:
    """The objects that a recovery needs."""

    stages: Sequence[Sequence[Object]]
    """The objects that exist together while the candidates run, and while the joiners run."""
    freed: Sequence[Object]
    """The network's existing objects that are gone by then."""
    new_volumes: Sequence[Object]
    """The additional PVCs if only one volume survives. The operator never deletes the PVCs of the lost ones."""
    initial: Sequence[Object]
    """What the network needs in addition to its existing objects, before any recovery."""


def demand(
    spec: CCFNetworkSpec, status: NetworkStatus, objects: Mapping[str, Object], pods: Sequence[Object]
) -> Demand:
    """Return what a recovery needs. `objects` are the samples by ID, and `pods` are the network's existing pods."""
    candidates = max(spec.nodes, len({record.volume for record in status.service_nodes()}))
    candidate, joiner = [objects["pod.candidate"], _CONFIG_MAP], [objects["pod.joiner"], _CONFIG_MAP]
    shared = spec.storage.access_mode is not AccessMode.READ_WRITE_ONCE_POD
    comparer = [objects["pod.comparer"]] if shared else []
    transfer = [objects["pod.sender"], objects["pod.backfill"]] if shared else []
    claimer = [objects["pod.archive"]] if "pod.archive" in objects else []
    own = [pod for pod in pods if labels.ROLE in (pod["metadata"].get("labels") or {})]
    followers = sum(pod["metadata"]["labels"].get(labels.ARCHIVE_TASK) == Task.FOLLOW for pod in own)
    missing_volumes = [objects["storage.pvc"]] * max(spec.nodes - (len(status.volumes) or followers), 0)
    nodes = sum(labels.NODE in pod["metadata"]["labels"] for pod in own)
    return Demand(
        stages=[
            (candidate + comparer) * candidates + claimer + missing_volumes,
            candidate + (joiner + transfer) * (spec.nodes - 1) + claimer + missing_volumes,
        ],
        freed=own + [_CONFIG_MAP] * nodes,
        new_volumes=[objects["storage.pvc"]] * (spec.nodes - 1),
        initial=joiner * max(spec.nodes - nodes, 0) + missing_volumes,
    )


def judge_quotas(quotas: Sequence[Object], needs: Demand, reserved: Sequence[Object], now: datetime) -> list[Finding]:
    """Return the quota findings. `reserved` are objects that other networks of the same manifest will create."""
    if skipped := _skip_uncounted(quotas, RECOVERY, NEW_VOLUMES):
        return skipped

    def shortages(stages: Sequence[Sequence[Object]]) -> list[str]:
        return [text for quota in quotas for text in _shortages(quota, stages, needs.freed, reserved, now)]

    try:
        short = shortages(needs.stages)
    except ValueError as error:  # The CRD accepts any string in spec.pods.resources.
        return [Finding(RECOVERY, Result.FAILURE, str(error), "Correct the resources in spec.pods.")]
    if short:
        message = f"The candidates and joiners of a recovery do not fit. {' '.join(short)}"
        recovery = Finding(RECOVERY, Result.FAILURE, message, "Raise these limits, or lower the pods' resources.")
    else:
        recovery = Finding(RECOVERY, Result.PASS, "No ResourceQuota blocks the candidates and joiners of a recovery.")
    missing = [one for one in needs.initial if one["kind"] == "PersistentVolumeClaim"]
    if short := shortages([[*missing, *needs.new_volumes]]):
        message = f"If only one volume survives, the PVCs of the joiners do not fit. {' '.join(short)}"
        return [recovery, Finding(NEW_VOLUMES, Result.WARNING, message, "Raise these limits.")]
    return [recovery, Finding(NEW_VOLUMES, Result.PASS, "No ResourceQuota blocks the PVCs that replace lost volumes.")]


def judge_services(
    quotas: Sequence[Object],
    wanted: Mapping[str, Object],
    existing: Sequence[Object],
    reserved: Sequence[Object],
    now: datetime,
) -> Finding:
    """Judge whether the Services fit. `wanted` holds them by ID, and they replace the network's `existing` ones."""
    if skipped := _skip_uncounted(quotas, SERVICES):
        return skipped[0]
    required = [one for check, one in wanted.items() if check not in ("service.governance", "service.primary")]
    names = {one["metadata"]["name"] for one in required}
    for needed, freed, result, problem in (
        (required, [one for one in existing if one["metadata"]["name"] in names], Result.FAILURE, "The Services"),
        (list(wanted.values()), existing, Result.WARNING, "The Services for members (--url) and for the primary"),
    ):
        if short := [text for quota in quotas for text in _shortages(quota, [needed], freed, reserved, now)]:
            return Finding(
                SERVICES, result, f"{problem} would exceed a quota. {' '.join(short)}", "Raise these limits."
            )
    return Finding(SERVICES, Result.PASS, "No ResourceQuota blocks the Services.")


def _skip_uncounted(quotas: Sequence[Object], *checks: str) -> list[Finding]:
    waiting = [one["metadata"]["name"] for one in quotas if not _is_counted(one)]
    message = f"Kubernetes has not calculated the usage of ResourceQuota {', '.join(waiting)} yet."
    return [Finding(check, Result.SKIPPED, message, "Run the check again.") for check in checks if waiting]


def _is_counted(quota: Object) -> bool:
    return (quota["spec"].get("hard") or {}).keys() <= ((quota.get("status") or {}).get("used") or {}).keys()


def _shortages(
    quota: Object,
    stages: Sequence[Sequence[Object]],
    freed: Sequence[Object],
    reserved: Sequence[Object],
    now: datetime,
) -> list[str]:
    needed = largest([total(quota, stage, now) for stage in stages])
    free, taken, zero = total(quota, freed, now), total(quota, reserved, now), Fraction()
    found = []
    for name, hard in sorted((quota["spec"].get("hard") or {}).items()):
        if needed.get(name):
            others = max(amount(quota["status"]["used"][name]) - free.get(name, zero), zero) + taken.get(name, zero)
            if (least := others + needed[name]) > amount(hard):
                limit = f"ResourceQuota {quota['metadata']['name']} limits {name} to {hard}"
                found.append(f"{limit}, but {_quantity(least)} is needed.")
    return found


def _quantity(value: Fraction) -> str:
    """Format a value exactly, so that the user can copy it into the quota."""
    for unit, size in (("Gi", 2**30), ("Mi", 2**20)):
        if value % size == 0:
            return f"{value // size}{unit}"
    return str(value) if value.denominator == 1 else f"{math.ceil(value * 1000)}m"
