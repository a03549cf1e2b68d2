"""What `stage scan` says of a volume at its end: one JSON object, the termination message of its container."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from typing import Any

from ccf_operator.contract.pod_report import UNREADABLE, load_report
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation, write_annotation

_PROBLEMS, _PROBLEM_LENGTH = 4, 120


@dataclass(frozen=True)
class ManifestSummary:
    """Whose the generations of a volume are, by their manifests.

    `networks` are UIDs, `volumes` names of claims, `generations` the newest ones, the newest first.
    """

    networks: tuple[str, ...] = ()
    volumes: tuple[str, ...] = ()
    generations: tuple[int, ...] = ()


@dataclass(frozen=True)
class ScanReport:
    """`annotation`: what the claim may say, None if no generation shows the ledger of a service that was open;
    `problems`: a sentence for each generation passed over."""

    annotation: VolumeAnnotation | None = None
    manifests: ManifestSummary = field(default_factory=ManifestSummary)
    problems: tuple[str, ...] = ()

    def to_json(self) -> dict[str, Any]:
        """The whole report."""
        annotation = json.loads(write_annotation(self.annotation)) if self.annotation is not None else None
        return {"annotation": annotation, "manifests": asdict(self.manifests), "problems": list(self.problems)}


def dump_report(report: ScanReport) -> str:
    """The report as JSON, short enough for a termination message."""
    problems = [problem[:_PROBLEM_LENGTH] for problem in report.problems[:_PROBLEMS]]
    return json.dumps({**report.to_json(), "problems": problems}, separators=(",", ":"))


def parse_report(text: str) -> ScanReport | None:
    """What `dump_report` has made; None for anything else."""
    try:
        found = load_report(text)
        said = found.get("manifests") or {}  # earlier operators' pods did not say it
        manifests = {key: tuple(said.get(key) or ()) for key in ("networks", "volumes", "generations")}
        annotation = found["annotation" if "annotation" in found else "facts"]  # the name in their reports
        return ScanReport(
            annotation=read_annotation(json.dumps(annotation)),
            manifests=ManifestSummary(**manifests),
            problems=tuple(found["problems"]),
        )
    except UNREADABLE:
        return None
