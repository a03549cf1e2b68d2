"""Determines which service a member should find on a node, and checks that the node runs that service.

Only the operator's winner and the nodes that joined it run the recovered service. Any other recovered service is a
fork. A fork has a different key, even if its ledger has the same contents (CCF facts §8.3).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, Winner
from ccf_operator.api.reasons import DOUBTING_REASONS, Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.site_status import SiteRole
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import NodeStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.cluster.tolerant_reading import UPGRADE, is_unknown
from ccf_operator.cli.display.formatting import shorten
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions.own_nodes import foreign_nodes
from ccf_operator.domain.backup_text import opening_warnings
from ccf_operator.domain.recovery.data_loss.sentences import describe_cause, describe_verdict
from ccf_operator.domain.recovery.data_loss.verdict import winners_loss
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.member.findings import CheckName
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.txid import TxID, recovered_tx_id


@dataclass(frozen=True)
class Expected:
    """Identifies the service that a member works with, by its certificate (PEM) and public key.

    `recovered_from` is the previous service's public key. It is set while a recovered service waits for its members.
    """

    certificate: str
    key: str
    recovered_from: str | None = None


class ServiceFinding(StrEnum):
    """Lists the possible results of a safety check."""

    GOOD = "good"
    DOUBT = "doubt"
    BAD = "bad"


@dataclass(frozen=True)
class Check:
    """Holds the result of one safety check and its explanation. `name` is set if the member agent runs it too."""

    finding: ServiceFinding
    what: str
    name: CheckName | None = None
    summary: str = ""
    """The cause that a doubt shares with others, or the limit of what a passed check shows."""


def expected_service(network: Network) -> Expected:
    """Return the service that members should work with: the winner's during a recovery, otherwise the current one.

    Raises Failure (NOT_NOW) if that service does not exist yet.
    """
    status = network.status
    if status.restore_drill is not None:
        why = f"Network {network.name} is a restore drill. It admits no members or clients, and can never be opened."
        raise Failure(Exit.USAGE, why, "Name the original network instead.")
    if (site := status.archive) is not None and site.role in (SiteRole.STANDBY, SiteRole.SUPERSEDED):
        why = f"This site does not run the service. The active site is {site.active_site or 'unknown'}."
        raise Failure(Exit.NOT_NOW, why, "Select the active site with --context.")
    attempt = status.attempt
    if attempt is not None:
        if attempt.winner is None:
            raise Failure(
                Exit.NOT_NOW,
                "The network is being recovered, and the operator has not selected a ledger yet. The phase is "
                f"{status.phase.value}: {shorten(status.message)}",
                f"Wait for the phase AwaitingMembers. To check, run:\n  {plugin_command('status', network.name)}",
            )
        return Expected(attempt.winner.service_certificate, attempt.winner.public_key, attempt.base_service)
    service = status.service
    if service.certificate is None or service.public_key is None:
        raise Failure(
            Exit.NOT_NOW,
            f"The service has not been created yet: {shorten(status.message)}",
            f"Wait for the phase AwaitingOpen. To check, run:\n  {plugin_command('status', network.name)}",
        )
    return Expected(service.certificate, service.public_key)


def recovered_up_to(created: TxID | None) -> str:
    """Describe the end of the recovered ledger, given the transaction that created the recovered service."""
    try:
        return f"TxID {recovered_tx_id(created)}" if created is not None else "not reported by the node"
    except ValueError:
        return f"none: a service that was created at {created} is not a recovered service"


def require_members_requested(network: Network) -> None:
    """Raise Failure (NOT_NOW) during a recovery until the operator requests the members' votes or shares.

    Before that, another candidate may still be running or the lost service may have returned. Accepting the service
    early would also delay nodes that can join now.
    """
    require_no_hold(network)
    _require_known_step(network)
    attempt = network.status.attempt
    doubted = attempt is not None and attempt.reason in DOUBTING_REASONS
    if attempt is not None and (attempt.phase is not AttemptPhase.AWAITING_MEMBERS or doubted):
        raise Failure(
            Exit.NOT_NOW,
            "The operator is not ready for the members to accept the recovered service. The phase is "
            f"{network.status.phase.value}: {shorten(network.status.message)}",
            f"Wait for the phase AwaitingMembers. To check, run:\n  {plugin_command('status', network.name)}",
        )


def require_no_hold(network: Network) -> None:
    """Raise Failure while the operator holds back a new or recovered service, because of the checks of its nodes."""
    hold = network.status.opening_hold
    if hold is None:
        return
    status = plugin_command("status", network.name)
    if hold == Reason.CHECKING_NODES:
        raise Failure(
            Exit.NOT_NOW,
            "The operator is still checking the nodes of this service, or waits for a second node to join.",
            f"Wait until the status asks the members to act. To check, run:\n  {status}",
        )
    raise Failure(
        Exit.UNSAFE,
        f"The service must not be opened ({hold}). {shorten(network.status.message)}",
        f"Do not sign anything for this service. Notify the cluster administrator. For details, run:\n  {status}",
    )


def _require_known_step(network: Network) -> None:
    """Raise Failure (NOT_NOW) if a newer operator reports a recovery phase or reason that this plugin does not know.

    An unknown reason could mean that it is unsafe to accept the service. It is tolerated only if the status explicitly
    asks the members to accept the service or to submit their shares.
    """
    attempt, required = network.status.attempt, network.status.required_action
    if attempt is None:
        return
    is_asked = required is not None and required.kind in (ActionKind.ACCEPT_SERVICE, ActionKind.SUBMIT_SHARES)
    if is_unknown(attempt.phase) or (is_unknown(attempt.reason) and not is_asked):
        step = "/".join(filter(None, (attempt.phase, attempt.reason)))
        raise Failure(
            Exit.NOT_NOW,
            f"The recovery is in a step that this plugin does not know ({step}): {shorten(network.status.message)}",
            f"Wait for the next step. If the step does not change, upgrade the plugin. {UPGRADE}",
        )


def check(
    network: Network,
    expected: Expected,
    node: str,
    node_answers: Mapping[str, NodeAnswers],
) -> list[Check]:
    """Check that `node` runs the service that the operator expects, and look for forks.

    These checks rely on the operator's status. `member_checks` has the ones that rely on the member's knowledge.
    """
    answers = node_answers[node]
    checks = [_check_node_identity(network, node, answers), _check_service_key(expected, answers)]
    if expected.recovered_from is not None:
        checks += _check_recovery(network, expected, answers)
    checks.append(_check_trusted_nodes(network, answers))
    checks += _check_foreign_pods(network, expected, node, node_answers)
    advice = "If you expect existing data, do not open the service, and notify the cluster administrator."
    return checks + [Check(ServiceFinding.DOUBT, f"{one} {advice}") for one in opening_warnings(network.status)]


def _check_node_identity(network: Network, node: str, answers: NodeAnswers) -> Check:
    record = network.status.node(node)
    if record is None or node in {pod.name for pod in network.foreign_pods}:
        return Check(ServiceFinding.BAD, f"The operator did not create pod {node}.")
    if record.node_id is None:
        return Check(ServiceFinding.BAD, f"The operator does not know the key of node {node} yet.")
    if answers.impostor or answers.node_id != record.node_id:
        return Check(ServiceFinding.BAD, f"Node {node} does not have the key that the operator recorded for it.")
    winner = network.status.attempt.winner if network.status.attempt is not None else None
    role = ", the operator's winner," if winner is not None and winner.node == node else ""
    return Check(ServiceFinding.GOOD, f"Node {node}{role} proved its identity ({(answers.node_id or '')[:8]}…).")


def _check_service_key(expected: Expected, answers: NodeAnswers) -> Check:
    if answers.network is None:
        return Check(ServiceFinding.BAD, f"The node did not report its service: {answers.problem or 'no response'}")
    found = answers.network.service_key
    if found == expected.key:
        return Check(ServiceFinding.GOOD, f"The node runs the expected service (key {found[:8]}…).")
    return Check(
        ServiceFinding.BAD,
        f"The node runs a different service. Its key is {found[:8]}…, but the operator expects {expected.key[:8]}….",
    )


def _check_recovery(network: Network, expected: Expected, answers: NodeAnswers) -> list[Check]:
    attempt = network.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    winner = attempt.winner
    checks = []
    if answers.previous_identity_key == expected.recovered_from:
        checks.append(
            Check(
                ServiceFinding.GOOD,
                f"The service was recovered from the expected previous service (key {attempt.base_service[:8]}…).",
            )
        )
    else:
        found = f"key {answers.previous_identity_key[:8]}…" if answers.previous_identity_key else "none"
        checks.append(
            Check(
                ServiceFinding.BAD,
                "The service was not recovered from the expected previous service. It reports this previous "
                f"identity: {found}",
            )
        )
    if answers.network is not None:
        created = answers.network.create_tx_id
        same = (answers.network.recovery_count, created) == (winner.recovery_count, winner.create_tx_id)
        found = (
            f"Recovery {answers.network.recovery_count} created the service at {created}. The ledger was recovered up "
            f"to {winner.tx_id}."
        )
        other = f"recovery {winner.recovery_count} at {winner.create_tx_id}"
        checks.append(
            Check(ServiceFinding.GOOD, found)
            if same
            else Check(
                ServiceFinding.BAD,
                f"The node reports recovery {answers.network.recovery_count} at {created}, but the operator selected "
                f"{other}.",
            )
        )
    checks += _check_recovered_ledger(network.status, attempt, winner)
    if attempt.timeline.losers_gone_at is None:
        checks.append(
            Check(
                ServiceFinding.BAD,
                "Other candidates of this recovery may still be running, so members could accept different forks.",
            )
        )
    return checks


def _check_recovered_ledger(status: NetworkStatus, attempt: Attempt, winner: Winner) -> list[Check]:
    if not _is_consistent(winner):
        what = f"A service that was created at {winner.create_tx_id} cannot have been recovered up to {winner.tx_id}."
        return [Check(ServiceFinding.BAD, f"The operator's status is inconsistent. {what}")]
    if not attempt.approved_loss and (loss := winners_loss(status)) is not None:
        return [Check(ServiceFinding.DOUBT, join_sentences(describe_verdict(loss), describe_cause(loss)))]
    return [
        Check(ServiceFinding.DOUBT, f"{attempt.approver} approved this possible data loss: {shorten(one)}")
        for one in attempt.approved_loss
    ]


def _is_consistent(winner: Winner) -> bool:
    try:
        return recovered_tx_id(winner.create_tx_id) == winner.tx_id
    except ValueError:
        return False


def _check_trusted_nodes(network: Network, answers: NodeAnswers) -> Check:
    names = {record.node_id: record.name for record in network.status.nodes if record.node_id is not None}
    members = [row for row in answers.nodes if row.status == NodeStatus.TRUSTED]
    if unknown := foreign_nodes(network.status, {row.node_id for row in members}):
        listed = ", ".join(f"{node[:8]}…" for node in unknown)
        return Check(ServiceFinding.BAD, f"The service trusts nodes that the operator does not know: {listed}")
    if not members:
        return Check(ServiceFinding.BAD, "The node did not report the service's trusted nodes.")
    listed = ", ".join(f"{names[row.node_id]} ({row.node_id[:8]}…)" for row in members)
    return Check(ServiceFinding.GOOD, f"The operator created all trusted nodes: {listed}")


def _check_foreign_pods(
    network: Network, expected: Expected, node: str, node_answers: Mapping[str, NodeAnswers]
) -> list[Check]:
    checks = []
    for pod in network.foreign_pods:
        if pod.name == node:
            continue
        answers = node_answers.get(pod.name)
        offered = answers.network.service_key if answers is not None and answers.network is not None else None
        if offered is not None and offered != expected.key:
            what = f"Pod {pod.name} runs a fork (service {offered[:8]}…). The operator did not create this pod."
        else:
            what = f"Pod {pod.name} has the network's label, but the operator did not create it."
        checks.append(Check(ServiceFinding.DOUBT, what))
    return checks
