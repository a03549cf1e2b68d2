"""Builds the messages for a new service that waits for synchronous writes."""

from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.hold_summary import replace_service
from ccf_operator.domain.presentation.message import Message, Step, for_person, listed
from ccf_operator.domain.protection.opening_hold import nodes_without_synchronous_writes


def synchronous_failed(context: ReadOnlyContext) -> Message:
    """Return the message for a new service whose volumes cannot make the ledger's writes synchronous."""
    nodes = nodes_without_synchronous_writes(context)
    affected = [record.name for record in nodes]
    cause = next((it.durability.message for it in nodes if it.durability is not None), None)
    advice = for_person(ActionKind.FIX_INPUTS, *_steps_to_sync(context), targets=affected)
    problem = f"The durability Synchronous does not work on {listed('node', affected)}."
    impact = "A power cut could lose committed transactions, so the members must not open the service."
    return Message(problem).with_details(cause, impact).with_advice(advice)


def _steps_to_sync(context: ReadOnlyContext) -> tuple[Step, ...]:
    if context.spec.is_confidential:  # No class helps, and the durability is part of the attested command.
        correction = "Set spec.storage.durability in your manifest to Periodic, and generate the security policy again."
        return replace_service(context, correction)
    return (
        *replace_service(context, "Set spec.storage.storageClassName in your manifest to a class with ext4 or XFS."),
        Step("To keep these volumes and sync them periodically instead, run:", offers.sync_periodically(context)),
    )
