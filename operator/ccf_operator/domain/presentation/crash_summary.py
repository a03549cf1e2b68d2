"""Explains why earlier recovery attempts lost their nodes, for as long as the next one can fail in the same way."""

import json
import math
from collections.abc import Sequence

from ccf_operator.api.attempt_status import AttemptCrash
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import Verdict
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Message, Step, for_person, listed, optional
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.reasons import Runbook
from ccf_operator.domain.recovery.crashes import crashed_attempts, known_undecryptable_seqnos, memory_crash, memory_of
from ccf_operator.model.command_lines import one_per_line
from ccf_operator.model.quantities import to_bytes

_MIB = 2**20
_LEAST_ADVISED_MIB = 512


def add_crashes(context: ReadOnlyContext, message: Message) -> Message:
    """Add the cause of earlier crashes and its remedy. An unknown cause is reported only after it has repeated."""
    status, crashed = context.status, crashed_attempts(context.status)
    is_recovering = status.attempt is not None or status.quorum.verdict is Verdict.LOST
    if not is_recovering or status.is_superseded or status.is_standby:
        return message
    if seqnos := known_undecryptable_seqnos(status):
        message = message.with_details(_describe_undecryptable(seqnos))
    if not crashed:
        return message
    last = crashed[0]
    if (crash := memory_crash(status)) is not None:
        cause = (
            f"The nodes of attempt {last.number} ran out of memory (OOMKilled). To decrypt the private ledger, each "
            "node must hold the whole state."
        )
        return message.with_details(cause).followed_by(_raise_memory(context, crash))
    if len(crashed) == 1 or seqnos:
        return message
    cause = (
        f"Attempts {crashed[1].number} and {last.number} lost their nodes, probably while they decrypted the private "
        f"ledger. Attempt {last.number} ended as follows."
    )
    return message.with_details(f"{cause} {last.message}").followed_by(_find_cause(context))


def _describe_undecryptable(seqnos: Sequence[int]) -> str:
    return (
        f"In an earlier attempt, CCF failed to decrypt the ledger at {listed('seqno', [str(one) for one in seqnos])} "
        "(Private recovery did not reach public ledger seqno). A member or an agent that gave a share to that attempt "
        f"refuses the next service with OneSuccessor. See {Runbook.LEDGER_UNDECRYPTABLE.path}."
    )


def _raise_memory(context: ReadOnlyContext, crash: AttemptCrash) -> Message:
    current = to_bytes(memory_of(context.spec) or "") or 0
    too_little = to_bytes(crash.memory or "")
    only_new = "Nodes that already run keep their memory. If they fail too, the next attempt uses the new value."
    if too_little is not None and current > too_little:
        return optional(Step(f"The spec now gives the nodes more memory. {only_new}"))
    memory = {"memory": f"{max(math.ceil(2 * current / _MIB), _LEAST_ADVISED_MIB)}Mi"}
    side = "limits" if "memory" in context.spec.pods.resources.get("limits", {}) else "requests"
    patch = json.dumps({"spec": {"pods": {"resources": {side: memory}}}}, separators=(",", ":"))
    offer = offers.change_setting(context, patch)
    step = Step(f"An administrator must raise spec.pods.resources.{side}.memory. {only_new} For example:", offer)
    return for_person(ActionKind.FIX_INPUTS, step, command=offer.command)


def _find_cause(context: ReadOnlyContext) -> Message:
    kubectl = commands_for(context).kubectl
    logs = one_per_line(kubectl("logs", "-f", record.name, "-c", "ccf") for record in context.status.current_nodes())
    events = Step(
        "If the pods were evicted or killed, raise the memory in spec.pods.resources. To check that, run:",
        kubectl("events", "--types=Warning"),
    )
    failure = Step(
        "If CCF exits with an error, set spec.image to the image that last ran the service. Each attempt prefers "
        "an equally recent volume that has not failed yet."
    )
    follow = (
        [Step("To see the error, follow a node's log while the members submit their shares:", logs)] if logs else []
    )
    return for_person(ActionKind.OTHER, events, failure, *follow)
