"""Advises on nodes whose join requests go to a proxy. `kubectl ccf check` gives the same repairs as the status."""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import unregistered_joiners
from ccf_operator.domain.membership.proxied_joiners import ProxySource, exemption_of_joiner, proxy_source
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Message, Step, for_person
from ccf_operator.domain.spec_digests import spec_of_node
from ccf_operator.model import labels
from ccf_operator.model.node_proxy import MissingExemption


def describe_repair(missing: MissingExemption, source: ProxySource, *, is_confidential: bool) -> str:
    """Return what to change, so that the next pod exempts the nodes."""
    addition = f"Add {missing.value} to {missing.variable}"
    if source is ProxySource.SECURITY_POLICY:
        return (
            f"{addition} in spec.env, and generate a new security policy. If the service exists, its members must "
            "allow the new host data."
        )
    exclusion = f"the pods that have the label {labels.MANAGED_BY}=ccf-operator"
    if is_confidential:  # The VM removes each variable that differs from the security policy.
        return f"Exclude {exclusion} from the webhook or policy that sets the proxy variables."
    return f"{addition} in the webhook or policy that sets the proxy variables, or exclude {exclusion} from it."


def advise_on_proxy(context: ReadOnlyContext) -> Message | None:
    """Return the advice for the stuck joiners that are known to use a proxy, or None if there are none."""
    proxied = [
        (record, missing)
        for record in unregistered_joiners(context.status.live_nodes(), context.now)
        if (missing := exemption_of_joiner(context.observation, record)) is not None and missing.is_certain
    ]
    if not proxied:
        return None
    joiners = [record for record, _ in proxied]
    steps = _steps(context, joiners, *proxied[-1])  # The newest pod shows best what the next one gets.
    return for_person(ActionKind.FIX_NETWORK, *steps, targets=[record.name for record in joiners])


def _steps(
    context: ReadOnlyContext, joiners: list[NodeRecord], newest: NodeRecord, missing: MissingExemption
) -> list[Step]:
    planned = spec_of_node(context.spec, context.observation.inputs, newest, context.status.current_revision)
    source = proxy_source(planned, missing)
    replace = offers.replace_stuck_joiners(context, [record.name for record in joiners])
    repair = Step(describe_repair(missing, source, is_confidential=context.spec.is_confidential))
    if source is ProxySource.OLD_POD:
        renew = Step("The variables of these pods are outdated. Replace the joiners:", replace)
        if planned is None:
            return [renew]
        # A webhook that overwrites the variables with the values of the spec leaves the same pod.
        return [renew, Step(f"If the new pods cannot join either, admission removes the exemption. {repair.text}")]

    then_replace = Step("Then replace the joiners, because the variables of a pod cannot change:", replace)
    if source is ProxySource.ADMISSION or context.status.service.opened_at is None:
        return [repair, then_replace]

    # Until a node has joined with the new policy, recoveries and replacements use the previous one.
    if context.status.attempt is not None:
        later = "This recovery keeps the previous policy, so no node can join before the service is open."
        return [repair, Step(later)]
    if (joined := len(context.status.joined_nodes())) < context.spec.nodes:
        shrink = (
            f"Also set spec.nodes to {joined} until the rollout is complete, because the operator replaces missing "
            "nodes with the previous policy."
        )
        return [repair, Step(shrink)]
    return [repair, then_replace]
