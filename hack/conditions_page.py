"""This script generates the reference page of phases, conditions and reasons from the tables in the code.

Run: python -m hack.conditions_page docs/reference/conditions.md
"""

import re
import sys
from collections.abc import Iterator

from ccf_operator.api.status import Phase
from ccf_operator.domain.presentation.obstacle_advice import ADVICE
from ccf_operator.domain.presentation.reasons import MEANINGS, Health
from hack.condition_meanings import CONDITIONS, MEMBER_MEANINGS
from hack.written_page import write_page

_INTRODUCTION = """\
# Phases, conditions, reasons

This page is generated from the code by `make docs`.

`status.phase` is the lifecycle phase of a network. `status.reason` gives the reason for the phase, and `status.message`
explains it. `status.nextStep` tells you what to do, including the command to run. For automation, use
`status.conditions` and `status.requiredAction`, which names who must act and how. Reasons are part of the API and are
never renamed, so you can use them in alerts.

The last column of each phase's table is the health of the network. The following table shows how GitOps tools report
each health value. To set up these tools, see [the page on GitOps](../operate/gitops.md).

| health | kstatus (Flux) | Argo CD | conditions |
|---|---|---|---|
| serves | Current | Healthy | Ready |
| works | InProgress | Progressing | Reconciling, Progressing |
| members | InProgress | Suspended | Reconciling, GovernanceRequired |
| members, in a routine vote | InProgress, or Current with expressions | Healthy | the same, and QuorumHealthy |
| person | Failed | Degraded | Stalled |

While the members need to act, the health is *members* for every reason, unless it is *person*. Until the operator has
reconciled the latest generation of an object, `status.observedGeneration` differs from `metadata.generation`, and both
tools report the object as in progress. While an object is being deleted, kstatus reports Terminating and Argo CD
reports Progressing.

A vote is routine if the phase is Running or Degraded and the service has a quorum, for example in a rollout. Healthy
then means that the network serves clients, not that the change is complete. Plain kstatus, which Helm 4 uses for
`--wait`, keeps waiting because `Reconciling` is True. For Flux, add the `healthCheckExprs` in
`examples/flux/health-checks.yaml`.

## Health of backups, schedules and decisions

These kinds have the conditions `Reconciling` and `Stalled` only while they are True. An object that the operator has
not seen yet is in progress, and so is a decision for a network that does not exist.

| kind | state | kstatus (Flux) | Argo CD |
|---|---|---|---|
| CCFBackup | It is verified, adopted after a cluster restore, or complete with `verify: None`. | Current | Healthy |
| | It waits, copies, retries, looks for its stored copy, or is not verified yet. | InProgress | Progressing |
| | It failed permanently, is damaged, or was unreadable six times in a row. | Failed | Degraded |
| | Its name is taken, or it was restored after its copy expired or was deleted (`Gone`). | Failed | Degraded |
| CCFBackupSchedule | It is on time or suspended, or waits for a new or restored network to open. | Current | Healthy |
| | Its network is missing, a backup cannot start, or it is `Overdue`. | InProgress | Progressing |
| | The previous state has lasted 10 minutes, or it is `Failing` for another reason. | Failed | Degraded |
| CCFArchive | It is `Ready`: `Archiving`, or `Following` on a standby. | Current | Healthy |
| | It is `Waiting` for a new or recovered service to open. | InProgress | Healthy |
| | It is `Lagging`: the first copy is incomplete, or the lag exceeds `interval` by 30 s. | InProgress | Progressing |
| | It is `Starting` or `AwaitingTakeover`, or its network is missing (`NoNetwork`). | InProgress | Progressing |
| | The previous state has lasted 10 minutes, or object storage fails as for a backup. | Failed | Degraded |
| | Its pod reports `Failed`, `Damaged` or `NoConditionalWrites`. | Failed | Degraded |
| | The active site has not archived for two minutes (`NoHeartbeat`). | Failed | Degraded |
| | A standby has the name of the active site (`DuplicateSite`). | Failed | Degraded |
| | It is unused: `Duplicate`, `Superseded` or `VolumesNotShared` (ReadWriteOncePod). | Failed | Degraded |
| CCFRecoveryDecision | The operator applied it. | Current | Healthy |
| | The operator refused it. | Failed | Degraded |

After a failed backup, a schedule becomes healthy when a later backup succeeds.
"""

_PHASES = {
    Phase.CREATING: "Nodes are starting, the spec refers to a missing object, or the network is a standby.",
    Phase.AWAITING_OPEN: "The service is running, and the members have not opened it yet.",
    Phase.RUNNING: "The service is open.",
    Phase.DEGRADED: "Nodes have terminated or are unresponsive, but no loss of quorum is proven.",
    Phase.RECOVERING: "The loss of quorum is proven. Candidates recover their ledgers, and then new nodes join the "
    "winner.",
    Phase.AWAITING_MEMBERS: "The ledger is recovered. The members must accept the new service and submit their "
    "recovery shares. This phase has no timeout.",
    Phase.BLOCKED: "The operator cannot continue until an administrator acts.",
    Phase.DELETING: "The operator is terminating the nodes. It keeps the volumes.",
}


def page() -> str:
    """Return the page as Markdown."""
    return f"{_INTRODUCTION}\n{''.join(_phases())}{''.join(_conditions())}{''.join(_member())}{''.join(_obstacles())}"


def _phases() -> Iterator[str]:
    for phase in Phase:
        yield f"## Phase {phase.value}\n\n{_PHASES[phase]}\n\n"
        yield "| reason | meaning | what to do | health |\n|---|---|---|---|\n"
        for meaning in MEANINGS:
            first = next(one for one in Phase if one in meaning.phases)
            if phase in meaning.phases and phase is not first:
                link = f"See [{first.value}](#phase-{first.value.lower()})."
                yield f"| `{meaning.reason.value}` | {link} | The same | {meaning.health.value} |\n"
            elif phase is first:
                todo = meaning.do or ("–" if meaning.health is Health.SERVES else "see `nextStep`")
                if meaning.runbook is not None:
                    todo += f" See the [runbook](../runbooks/{meaning.runbook.value})."
                yield f"| `{meaning.reason.value}` | {meaning.means} | {todo} | {meaning.health.value} |\n"
        yield "\n"


def _conditions() -> Iterator[str]:
    yield "## Conditions\n\nEach condition has an `observedGeneration` and a reason.\n\n"
    yield "| condition | True when | reasons |\n|---|---|---|\n"
    for condition in CONDITIONS:
        yield f"| `{condition.type.value}` | {condition.true_when} | {condition.reasons} |\n"


def _member() -> Iterator[str]:
    yield (
        "\n## OperatorMemberUsable\n\nThis condition has the following reasons. For details, see "
        "[the page on the operator member](../operate/operator-member.md).\n\n"
    )
    yield "| reason | meaning | what to do |\n|---|---|---|\n"
    for meaning in MEMBER_MEANINGS:
        yield f"| `{meaning.reason.value}` | {meaning.means} | {meaning.do or '–'} |\n"


def _obstacles() -> Iterator[str]:
    yield (
        "\n## Obstacles\n\n`status.obstacles` lists the problems that block the operator, each with its original "
        "message and the time when it began. `message` and `nextStep` describe the first obstacle. `status.attempt` "
        "and its candidates show the obstacles that affect them. An obstacle is removed when the problem is resolved. "
        "A reason that is not listed here is reported unchanged.\n\n"
    )
    yield "| source | reason | meaning | what to do |\n|---|---|---|---|\n"
    for one in ADVICE:
        commands = ", ".join(f"`{command}`" for command in (one.step.command or "").splitlines())
        todo = _uppercase_placeholders(f"{one.do} {commands}".rstrip())
        yield f"| {one.source.value} | `{one.reason}` | {one.means} | {todo} |\n"


def _uppercase_placeholders(text: str) -> str:
    """Replace each `{name}` placeholder with `NAME`, which is how the other pages write placeholders."""
    return re.sub(r" ?\{(\w+)\}", lambda found: f" {found[1].upper()}", text)


def main(files: list[str]) -> None:
    """Write the page to the given files, or print it if there are none."""
    write_page(page(), files)


if __name__ == "__main__":
    main(sys.argv[1:])
