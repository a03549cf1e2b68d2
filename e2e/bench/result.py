"""Formats the medians and ratios of the runs as a table."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from statistics import median

from e2e.bench.milestones import Milestone

TARGET_RATIO = 0.8
"""The limit for the ratio of the operator's time to the script's, from the loss until the service is open."""
TARGET_REACTION = 0.3
"""The limit for the seconds from the proof of the loss until the first candidate is created."""
TARGET_AGENTS_RATIO = 0.9
"""The highest ratio of the time until open with agents to the script's time."""
TARGET_MEGABYTES, TARGET_CPU_SHARE = 100, 0.03
"""The limits for an agent that only witnesses."""


class Variant(StrEnum):
    """Who recovered the network."""

    OPERATOR = "operator"
    SCRIPT = "script"
    AGENTS = "agents"
    """The operator, with an agent for each member."""


class Load(StrEnum):
    """What the service does while the agents are measured."""

    IDLE = "idle"
    COMMITTING = "committing continuously"


@dataclass(frozen=True)
class Footprint:
    """An agent's peak resident memory in bytes, and its share of one core."""

    load: Load
    memory: int
    cpu_share: float


@dataclass(frozen=True)
class Run:
    """One recovery; times in seconds after the last process was killed."""

    who: Variant
    took: Mapping[Milestone, float]

    @property
    def reaction(self) -> float | None:
        """Seconds from the proof to the first candidate."""
        if Milestone.PROOF not in self.took or Milestone.FIRST_CANDIDATE not in self.took:
            return None
        return self.took[Milestone.FIRST_CANDIDATE] - self.took[Milestone.PROOF]


@dataclass(frozen=True)
class Line:
    """The median seconds of one step for each variant, or None if no run recorded the step."""

    milestone: Milestone
    operator: float | None
    script: float | None
    agents: float | None

    @property
    def ratio(self) -> float | None:
        return self.operator / self.script if self.operator is not None and self.script else None

    @property
    def agents_ratio(self) -> float | None:
        return self.agents / self.script if self.agents is not None and self.script else None


def lines(runs: Sequence[Run]) -> list[Line]:
    """One line for each milestone."""
    return [
        Line(m, *(_median(runs, who, m) for who in (Variant.OPERATOR, Variant.SCRIPT, Variant.AGENTS)))
        for m in Milestone
    ]


def reactions(runs: Sequence[Run]) -> list[float]:
    """Return the operator's reaction times in ascending order."""
    return sorted(run.reaction for run in runs if run.who is Variant.OPERATOR and run.reaction is not None)


def table(runs: Sequence[Run]) -> str:
    """Format the results for the terminal."""
    count = {who: sum(run.who is who for run in runs) for who in Variant}
    has_agents = count[Variant.AGENTS] > 0
    with_agents = f", and of {count[Variant.AGENTS]} with member agents" if has_agents else ""
    text_parts = [
        f"medians of {count[Variant.OPERATOR]} recoveries by the operator and {count[Variant.SCRIPT]} by the script"
        f"{with_agents}; "
        "seconds after the last process of the majority was killed",
        f"{'':26}{'operator':>10}{'script':>10}{'ratio':>8}" + (f"{'agents':>10}{'ratio':>8}" if has_agents else ""),
    ]
    found = lines(runs)
    text_parts += [
        f"{line.milestone:26}{_text(line.operator):>10}{_text(line.script):>10}{_text(line.ratio):>8}"
        + (f"{_text(line.agents):>10}{_text(line.agents_ratio):>8}" if has_agents else "")
        for line in found
    ]
    last = next(line for line in found if line.milestone is Milestone.OPEN)
    text_parts.append(f"loss to open, operator to script: {_text(last.ratio)} (target: below {TARGET_RATIO:g})")
    if has_agents:
        ratio = _text(last.agents_ratio)
        text_parts.append(f"loss to open, agents to script: {ratio} (target: at most {TARGET_AGENTS_RATIO:g})")
    took = reactions(runs)
    if took:
        text_parts.append(
            f"proof shown to first candidate created: median {median(took):.2f} s, longest {took[-1]:.2f} s "
            f"(target: below {TARGET_REACTION:g} s)"
        )
    return "\n".join(text_parts)


def describe_footprint(footprint: Footprint) -> str:
    """Return one line of the result."""
    return (
        f"one agent, service {footprint.load}: {footprint.memory / 1e6:.0f} MB, {footprint.cpu_share:.2%} of a core "
        f"(target: below {TARGET_MEGABYTES} MB and {TARGET_CPU_SHARE:.0%})"
    )


def _median(runs: Sequence[Run], who: Variant, milestone: Milestone) -> float | None:
    known = [run.took[milestone] for run in runs if run.who is who and milestone in run.took]
    return median(known) if known else None


def _text(number: float | None) -> str:
    return "-" if number is None else f"{number:.2f}"
