"""Finds which generations on a volume hold the ledger of a service that was open, and identifies that service.

The operator scans a volume only if its PVC has no annotation with this information. The scan uses only the manifests
and the ledger, and changes nothing.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.scan_report import ManifestSummary, ScanReport
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.node_command import Command
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.generations import generation_numbers, read_manifest, recorded_lineage
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_on_volume
from ccf_operator.stage.volume_check import check_volume

_NAMED, _LISTED = 4, 100
"""The maximum numbers of names and generations in a report, which must fit in a termination message."""


def _discard_log(*_event: object, **_fields: object) -> None:
    pass


def scan_volume(volume: Path, say: Say = _discard_log, reading: Reading | None = None) -> ScanReport:
    """Scan a volume, and report the best ledger and the reasons for skipping other generations.

    A generation qualifies if its ledger, including its ancestors, shows that its service was open. The one with the
    highest recovery count and then the highest TxID wins. The others come from failed recoveries or from nodes that had
    not caught up. `reading` tracks the progress. Raises NewerFormat or OSError.
    """
    check_volume(volume)
    reading = reading or Reading()
    numbers = generation_numbers(volume)
    problems: list[str] = []
    best: tuple[tuple[int, TxID], VolumeAnnotation] | None = None
    found = None
    for number in reversed(numbers):  # Oldest first, so that each survey continues the previous one.
        try:
            found = survey_generation(volume, number, say, reading, earlier=found)
        except OSError as error:
            problems.append(f"gen-{number} cannot be read: {type(error).__name__}: {error.strerror}.")
            continue
        if not found.opened or found.service_certificate is None or found.last_signed is None:
            problems.append(f"gen-{number} {_rejection_reason(found)}")
            continue
        reaches = (found.recovery_count or 0, found.last_signed)
        if best is None or replaces_older(read_manifest(volume, number), found.service_key, reaches, best[0]):
            best = (
                reaches,
                VolumeAnnotation(
                    network_uid=_network_uid(read_manifest(volume, number)),
                    lineage=recorded_lineage(volume, number),
                    next_generation=numbers[0] + 1,
                    service_certificate=found.service_certificate,
                    service_key=found.service_key,
                    first_service_key=found.first_service_key,
                    recovery_count=found.recovery_count or 0,
                ),
            )
    if best is None and not problems:
        problems.append("The volume has no ledger generations.")
    return ScanReport(best[1] if best is not None else None, _summary(volume, numbers), tuple(reversed(problems)))


def replaces_older(
    manifest: dict[str, Any], service: str | None, reaches: tuple[int, TxID], older: tuple[int, TxID]
) -> bool:
    """Return whether a generation with a ledger of `service` is better than an older one.

    `reaches` and `older` are their recovery counts and last signatures. What a joiner has copied looks intact even if
    the older generation has more entries behind damage. It counts only if it is longer, and of the joined service.
    """
    if manifest.get("command") != Command.JOIN or reaches[0] != older[0]:
        return reaches >= older
    return reaches > older and _joined_service(manifest) in (None, service)


def _joined_service(manifest: dict[str, Any]) -> str | None:
    try:
        return key_fingerprint(str(manifest.get("serviceCertificate")))
    except ValueError:
        return None


def survey_generation(
    volume: Path, number: int, say: Say = _discard_log, reading: Reading | None = None, earlier: Survey | None = None
) -> Survey:
    """Survey the ledger of a generation and its ancestors, skipping what `earlier` verified. Raises OSError."""
    directories = ledger_directories(volume, recorded_lineage(volume, number))
    return survey_on_volume(volume, read_lineage(directories), say, reading or Reading(), earlier=earlier)


def _summary(volume: Path, numbers: list[int]) -> ManifestSummary:
    """Summarize the manifests within the size limits of a report."""
    manifests = [read_manifest(volume, number) for number in numbers]
    networks = {uid for found in manifests if (uid := _network_uid(found)) is not None}
    volumes = {str(found["volume"]) for found in manifests if found.get("volume")}
    return ManifestSummary(tuple(sorted(networks)[:_NAMED]), tuple(sorted(volumes)[:_NAMED]), tuple(numbers[:_LISTED]))


def _network_uid(manifest: dict[str, Any]) -> str | None:
    network = manifest.get("network")
    uid = network.get("uid") if isinstance(network, dict) else None
    return str(uid) if uid else None


def _rejection_reason(found: Survey) -> str:
    if found.last_signed is None:
        return f"has no readable ledger: {' '.join(found.problems)[:100]}" if found.problems else "has no ledger."
    return f"has a ledger up to {found.last_signed} that does not show that its service was open."
