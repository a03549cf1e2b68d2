"""Advises on SEV-SNP joiners whose CPU model or firmware the join policy does not allow.

The first node records a minimum TCB only for its own CPU model, so this can affect any joiner, not only in a rollout.
"""

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import AttestedCode, RefusedAttestation
from ccf_operator.ccf.attestation_log import Attested, attested_in
from ccf_operator.ccf.governance.actions import set_snp_minimum_tcb
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import log_with_refused_tcb, unregistered_joiners
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Message, Step, for_members

_INSTRUCTIONS = (
    "The join policy has no minimum TCB for a new node's CPU model, or the node's firmware is below that minimum. "
    "Propose and vote for set_snp_minimum_tcb_version_hex."
)


def advise_on_refused_processor(context: ReadOnlyContext) -> Message | None:
    """Return the advice for a running or terminated joiner that was refused for its TCB, or None if there is none."""
    for record in unregistered_joiners(context.status.live_nodes(), context.now):
        if (log := log_with_refused_tcb(context.observation, record)) is not None:
            return _ask_for_minimum(context, attested_in(log))
    failures = context.status.join_failures
    if failures is not None and failures.refused is RefusedAttestation.TCB:
        return _ask_for_minimum(context, failures.attested)
    return None


def _ask_for_minimum(context: ReadOnlyContext, attested: Attested | AttestedCode | None) -> Message:
    if attested is None or attested.snp_cpuid is None or attested.snp_tcb is None:
        return for_members(ActionKind.ALLOW_CODE, Step(_INSTRUCTIONS))
    action = set_snp_minimum_tcb(attested.snp_cpuid, attested.snp_tcb)
    propose = offers.propose(context, {"actions": [action]}, "allow-processor.json")
    text = (
        f"{_INSTRUCTIONS} The node logged CPUID {attested.snp_cpuid} and TCB {attested.snp_tcb}. This TCB would "
        "replace any higher minimum, so check it against AMD's security bulletins. If you trust it, propose it:"
    )
    return for_members(ActionKind.ALLOW_CODE, Step(text, propose), command=propose.command)
