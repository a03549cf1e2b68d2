"""What a volume shows by itself: which of its generations hold the ledger of a service that was open, and whose.

Read-only. It is asked only of volumes whose claim says nothing: everything is taken from the manifests and the ledger.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.scan_report import ManifestSummary, ScanReport
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.model.txid import TxID
from ccf_operator.stage.generations import generation_numbers, read_manifest, recorded_lineage
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say, survey_on_volume
from ccf_operator.stage.volume_check import check_volume

_NAMED, _LISTED = 4, 100
"""How many names and generations are told: a termination message is short."""


def _in_silence(*_event: object, **_fields: object) -> None:
    pass


def scan_volume(volume: Path, say: Say = _in_silence, reading: Reading | None = None) -> ScanReport:
    """What a volume shows, the generations passed over among it.

    Of the generations whose ledger, with its ancestors', is whole enough to show that its service was open, that counts
    which was recovered most often and goes on the farthest: others are of recoveries that came to nothing, or of nodes
    that had not caught up. `reading` is kept up to how far the ledgers have been read. Raises NewerFormat,
    OSError.
    """
    check_volume(volume)
    reading = reading or Reading()
    numbers = generation_numbers(volume)
    problems: list[str] = []
    best: tuple[tuple[int, TxID], VolumeAnnotation] | None = None
    for number in numbers:
        lineage = recorded_lineage(volume, number)
        try:
            ledger = read_lineage(ledger_directories(volume, lineage))
            found = survey_on_volume(volume, ledger, say, reading)
        except OSError as error:
            problems.append(f"gen-{number}: {type(error).__name__}: {error.strerror}")
            continue
        if not found.opened or found.service_certificate is None or found.last_signed is None:
            problems.append(f"gen-{number}: {_why_not(found)}")
            continue
        reaches = (found.recovery_count or 0, found.last_signed)
        if best is None or reaches > best[0]:
            best = (
                reaches,
                VolumeAnnotation(
                    network_uid=_network_uid(read_manifest(volume, number)),
                    lineage=lineage,
                    next_generation=numbers[0] + 1,
                    service_certificate=found.service_certificate,
                    service_key=found.service_key,
                    first_service_key=found.first_service_key,
                    recovery_count=found.recovery_count or 0,
                ),
            )
    if best is None and not problems:
        problems.append("no generation of any ledger")
    return ScanReport(best[1] if best is not None else None, _summary(volume, numbers), tuple(problems))


def _summary(volume: Path, numbers: list[int]) -> ManifestSummary:
    """As much as fits."""
    manifests = [read_manifest(volume, number) for number in numbers]
    networks = {uid for found in manifests if (uid := _network_uid(found)) is not None}
    volumes = {str(found["volume"]) for found in manifests if found.get("volume")}
    return ManifestSummary(tuple(sorted(networks)[:_NAMED]), tuple(sorted(volumes)[:_NAMED]), tuple(numbers[:_LISTED]))


def _network_uid(manifest: dict[str, Any]) -> str | None:
    network = manifest.get("network")
    uid = network.get("uid") if isinstance(network, dict) else None
    return str(uid) if uid else None


def _why_not(found: Survey) -> str:
    if found.last_signed is None:
        return f"no ledger that reads ({'; '.join(found.problems)[:100]})" if found.problems else "no ledger"
    return f"up to {found.last_signed} it does not show that its service was open"
