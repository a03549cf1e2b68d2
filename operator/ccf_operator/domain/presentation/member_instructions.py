"""Describes what the members have done, and what each of them must do next.

The instructions give the `kubectl ccf` commands. They also name the CCF actions, for members who use other tools.
"""

from collections.abc import Sequence

from ccf_operator.api.governance_status import GovernanceStatus, ProposalStatus, SharesStatus
from ccf_operator.ccf.governance.action_descriptions import THE_OPERATOR
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Step
from ccf_operator.domain.recovery.data_loss.verdict import winners_loss
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.txid import TxID

_SHORT = 8
"""How many digits of a proposal ID appear in commands. The plugin accepts a prefix of the ID."""

_AGENT_RUNBOOK = "docs/runbooks/agent-refused.md"
_BY_HAND = "--witness", "state.json", "--policy", "policy.yaml", "--accept-failed-check", "NoRollback"
"""The options with which that runbook signs for a service that lacks a transaction which the agent saw."""


def opening(governance: GovernanceStatus) -> ProposalStatus | None:
    """Return the proposal that opens the service. If there are several, return the one with the most ballots."""
    return next((one for one in governance.proposals if one.opens), None)


def proposals_so_far(governance: GovernanceStatus | None) -> str:
    """Describe which members are active and which have voted. The result is empty if that is unknown."""
    if governance is None:
        return ""
    members, proposal = governance.members, opening(governance)
    active = f"{members.active} of {members.total} members are active (not yet active: {_listed(members.not_active)})."
    votes = "No member has proposed to open the service yet."
    if proposal is not None:
        proposer = "The operator" if proposal.proposer == THE_OPERATOR else f"Member {proposal.proposer}"
        votes = (
            f"{proposer} has proposed to open the service in proposal {proposal.id[:_SHORT]} "
            f"(voted: {_listed(proposal.ballots) or 'none'}; not yet voted: {_listed(proposal.missing) or 'none'})."
        )
    return join_sentences(active if members.not_active else None, votes)


def shares_so_far(shares: SharesStatus | None) -> str:
    """Describe how many recovery shares have been submitted. The result is empty if that is unknown."""
    if shares is None or shares.threshold is None:
        return ""
    if not shares.reported_by:
        return f"The recovery threshold is {shares.threshold}, and no member has reported a submitted share yet."
    return (
        f"The members' plugins report {shares.submitted} of {shares.threshold} required shares as submitted "
        f"({_listed(shares.reported_by)})."
    )


def how_to_open(context: ReadOnlyContext, governance: GovernanceStatus | None, identities: str) -> list[Step]:
    """Return the steps that the members take next to open the service.

    `identities` is a noun phrase that describes the arguments of `transition_service_to_open`.
    """
    ack, open_service = offers.govern(context, "ack"), offers.open_service(context, "open")
    action = f"transition_service_to_open with {identities}"
    with_agent = _vote_if_agent_refuses(context)
    without_agent = " without an agent" if with_agent else ""
    propose = [
        *with_agent,
        Step(f"To open the service, the members{without_agent} run this command one after another:", open_service),
        Step(f"Members who do not use the plugin propose and vote for {action}."),
    ]
    # CCF refuses to activate a recovery member during a recovery. The members who are already active open the service.
    may_activate = context.status.attempt is None
    if governance is None:
        first = Step("Each member who is not active yet must first acknowledge the state digest:", ack)
        return [first, *propose] if may_activate else propose
    inactive = _listed(governance.members.not_active) if may_activate else ""
    proposal = opening(governance)
    steps = (
        [Step(f"Each inactive member ({inactive}) must first acknowledge the state digest:", ack)] if inactive else []
    )
    if proposal is None:
        return [*steps, *propose]
    if not proposal.missing and inactive:
        return [
            *steps,
            Step("The proposal needs more votes. These members then check the service and vote with:", open_service),
            Step("If too few of them can acknowledge, create the network again with other members."),
        ]
    if not proposal.missing:
        who = f"Its proposer, {proposal.proposer}, must withdraw it:"
        if proposal.proposer == THE_OPERATOR:
            who = "To withdraw it, run this command with the key of the operator member:"
        text = f"All active members have voted, but the proposal did not pass. {who}"
        return [*steps, Step(text, offers.govern(context, "withdraw", proposal.id[:_SHORT]))]
    return [
        *steps,
        *with_agent,
        Step(
            f"Each member{without_agent} who has not voted ({_listed(proposal.missing)}) can check the service and "
            "vote with:",
            open_service,
        ),
        Step(
            f"Proposal {proposal.id} must contain {action}. To vote for it directly, run:",
            offers.open_service(context, "vote", proposal.id[:_SHORT], "yes"),
        ),
    ]


def _end_of_lossy_recovery(context: ReadOnlyContext) -> TxID | None:
    """Return the end of the recovered ledger, if an agent may have seen a later transaction."""
    return context.winner.tx_id if winners_loss(context.status) is not None else None


def _vote_if_agent_refuses(context: ReadOnlyContext) -> list[Step]:
    """Return the step for a member whose agent refuses. The command accepts the loss, and no other failed check."""
    end = _end_of_lossy_recovery(context)
    if end is None:
        return []
    text = (
        f"A member agent that saw a transaction later than {end} refuses this service, unless its policy accepts the "
        f"loss. If your agent refuses, follow {_AGENT_RUNBOOK}. Only if you accept the loss, copy your agent's "
        "state.json and policy.yaml, and vote with:"
    )
    return [Step(text, offers.open_service(context, "open", *_BY_HAND))]


def share_if_agent_refuses(context: ReadOnlyContext) -> list[Step]:
    """Return the step for a recovery member whose agent refuses, if the recovery may have lost transactions."""
    end = _end_of_lossy_recovery(context)
    if end is None:
        return []
    text = (
        f"A member agent that saw a transaction later than {end} submits no share, unless its policy accepts the loss. "
        f"If your agent refuses and you accept the loss, reserve your share as {_AGENT_RUNBOOK} shows. Then copy the "
        "agent's state.json again, and run:"
    )
    return [Step(text, offers.open_service(context, "submit-share", *_BY_HAND))]


def how_to_submit_shares(context: ReadOnlyContext, governance: GovernanceStatus | None) -> Step:
    """Return the step that names the members who can submit a recovery share next."""
    missing = yet_to_submit(governance)
    who = f" (not yet submitted: {_listed(missing)})" if missing else ""
    submit = offers.open_service(context, "submit-share")
    return Step(f"Recovery members without an agent must submit their shares{who}:", submit)


def yet_to_submit(governance: GovernanceStatus | None) -> list[str]:
    """Return the recovery members who have not reported a submitted share, or an empty list if that is unknown."""
    if governance is None or governance.shares is None:
        return []
    return [name for name in governance.members.recovery if name not in governance.shares.reported_by]


def _listed(members: Sequence[str]) -> str:
    return ", ".join(members)
