"""Advises on commits that a rekey may have stalled, if the operator cannot end the stall itself (rule 49)."""

from ccf_operator.ccf.rekey_log import REFUSAL
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Step, listed
from ccf_operator.domain.quorum.rekey_stall import RefusedEntries

_CAUSE = "a rekey, or the removal of a member, while clients wrote"


def describe_refusal(refused: RefusedEntries) -> str:
    """Return the likely cause of the stall."""
    nodes = listed("node", [record.name for record in refused.backups])
    if refused.is_logged:
        return f"An entry of the primary cannot be decrypted on {nodes}. The likely cause is {_CAUSE}."
    return f"The operator cannot see in the log of {nodes} whether the cause is {_CAUSE}."


def end_refusal(context: ReadOnlyContext, refused: RefusedEntries) -> Step:
    """Return the step that lets another node become the primary."""
    primary = refused.primary.name
    if not refused.has_successors:
        return Step(
            f"Do not stop the primary {primary}, because too few other nodes respond and hold every committed "
            "transaction. If a node is unreachable or behind, repair it first."
        )
    stop = "Stop the primary"
    if not refused.is_logged:
        stop = f"If a member has just done either, or if the backup nodes log `{REFUSAL}`, stop the primary"
    result = "Another node takes over, and rolls back the rekey and the pending writes:"
    return Step(f"{stop} {primary}. {result}", offers.delete_pods(context, [primary]))
