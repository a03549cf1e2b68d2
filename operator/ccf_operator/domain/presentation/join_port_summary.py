"""Reports whether the NetworkPolicy keeps other pods from joining a service while it opens."""

from __future__ import annotations

from enum import StrEnum

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import ConditionState, Message, Step, for_person, listed
from ccf_operator.domain.presentation.reasons import Runbook
from ccf_operator.domain.protection.policy_check import (
    is_in_ambient_mesh,
    is_policy_checked,
    is_probe_suspended,
    nodes_with_open_port,
    policy_refusal,
)
from ccf_operator.model.names import JOIN_PORT


class JoinReason(StrEnum):
    """The reasons of the JoinProtected condition."""

    PORT_CLOSED = "PortClosed"
    POLICY_NOT_ENFORCED = Reason.POLICY_NOT_ENFORCED.value
    PRIVATE_DATA_EXPOSED = "PrivateDataExposed"
    NOT_PROBED_YET = "NotProbedYet"
    NOT_REQUIRED = "NotRequired"


NO_TEST_WITHOUT_QUORUM = (
    "The operator cannot test the port without a quorum, so do not wait for the JoinProtected condition to change. "
    "A recovery tests the port of its new nodes."
)
_AFTER_EXPOSURE = (
    "A foreign node can read the private data. Tell the members, and have them remove that node. Make sure that the "
    f"cluster closes port {JOIN_PORT}, and then replace the service's key with a planned recovery. See "
    f"{Runbook.FOREIGN_NODE.path}."
)


def policy_not_enforced(context: ReadOnlyContext) -> Message:
    """Return the message for a new or recovered service whose NetworkPolicy is missing or has no effect."""
    impact = "Another pod could join the service and read its private data, so the members must not open it."
    return _open_port(context).with_details(impact)


def summarize_join_ports(context: ReadOnlyContext) -> ConditionState:
    """Return the JoinProtected condition."""
    if context.status.service.exposed_to:
        still_open = " The port was open in the last test." if context.status.open_join_ports else ""
        return ConditionState(False, JoinReason.PRIVATE_DATA_EXPOSED, _AFTER_EXPOSURE + still_open)
    if not is_policy_checked(context.observation):
        return ConditionState(None, JoinReason.NOT_REQUIRED)
    if context.status.open_join_ports is None:
        return ConditionState(None, JoinReason.NOT_PROBED_YET)
    if not context.status.open_join_ports:
        return ConditionState(True, JoinReason.PORT_CLOSED)
    impact = "Another pod could join a service before it opens, so a recovery waits until you correct or accept that."
    return ConditionState(False, JoinReason.POLICY_NOT_ENFORCED, str(_open_port(context).with_details(impact)))


def _open_port(context: ReadOnlyContext) -> Message:
    problem, repair = _cause_and_repair(context)
    accept = Step(
        "If something else protects the port, or if you accept the risk for this network, run:",
        offers.allow_unenforced_policy(context),
    )
    return Message(problem).with_advice(for_person(ActionKind.FIX_INPUTS, Step(repair), accept))


def _cause_and_repair(context: ReadOnlyContext) -> tuple[str, str]:
    if (refusal := policy_refusal(context.observation)) is not None:
        return (
            f"The operator cannot write the network's NetworkPolicy: {refusal.message}",
            "Let the operator write the NetworkPolicy.",
        )
    if meshed := [record.name for record in nodes_with_open_port(context) if is_in_ambient_mesh(context, record)]:
        return (
            f"Istio's ambient mode tunnels all ports of {listed('node', meshed)}, so the network's NetworkPolicy "
            f"cannot close port {JOIN_PORT}.",
            f"Create an AuthorizationPolicy that denies port {JOIN_PORT} to all other workloads. The operator cannot "
            "test that policy, so you must also run the following command.",
        )
    nodes = listed("node", context.status.open_join_ports or ())
    next_test = (
        NO_TEST_WITHOUT_QUORUM if is_probe_suspended(context) else "The operator tests the port again automatically."
    )
    return (
        f"The cluster does not enforce the network's NetworkPolicy. The operator has connected to port {JOIN_PORT} of "
        f"{nodes}, which the policy forbids.",
        f"Enable NetworkPolicies in your cluster's network plugin, and remove any other policy that opens port "
        f"{JOIN_PORT}. Some providers restart every Kubernetes node for that, so first read "
        f"{Runbook.PROTECTION_MISSING.path}. {next_test}",
    )
