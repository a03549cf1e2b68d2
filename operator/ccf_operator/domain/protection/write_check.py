"""Checks from outside a node's pod that its writes reach the volume, if the pod has a RuntimeClass.

A runtime without a shared file system copies the volume into the pod's VM and never writes it back. The node is then
healthy, and its ledger is lost when it terminates. So a pod without that RuntimeClass looks on the volume for a
transaction that the node wrote. One success is final. Any other result is checked again later.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord, WriteCheck, WriteCheckResult
from ccf_operator.api.spec import AccessMode
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CheckWrites, Effect
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import State, classify, describe_exit
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.model import names
from ccf_operator.model.txid import TxID

REFUSED_FOR = timedelta(seconds=10)
"""How long the API server may refuse the pod before the volume counts as unchecked."""

RETRY_AFTER = timedelta(minutes=5)
"""The time after which a missing ledger or an unchecked volume is checked again."""


def updated_write_check(context: ReadOnlyContext, record: NodeRecord) -> WriteCheck | None:
    """Return the node's check with any new result. A check that cannot run does not replace the result Missing."""
    check, pod = record.write_check, context.pod(record)
    if check is None:
        if pod is None or pod.runtime_class is None:
            return None
        check = WriteCheck(result=WriteCheckResult.PENDING, at=context.now, runtime_class=pod.runtime_class)
    if check.tx_id is None and (tx_id := _own_commit(context, record)) is not None:
        check = check.model_copy(update={"tx_id": tx_id})
    if not _is_due(context, record, check) or (found := _new_result(context, record, check)) is None:
        return check
    result, message = found
    if result is WriteCheckResult.UNCHECKED and check.result is WriteCheckResult.MISSING:
        result, message = check.result, check.message
    return check.model_copy(update={"result": result, "message": message, "at": context.now})


def write_checker_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that create the pods for the checks that are due, and delete the others."""
    wanted: list[WantedPod[Effect]] = [
        WantedPod(names.write_checker(record.name), CheckWrites(record.name, check.tx_id))
        for record in context.status.nodes
        if (check := record.write_check) is not None and check.tx_id is not None and _is_due(context, record, check)
        if not context.observation.namespace_terminating
    ]
    return helper_pod_changes(context.observation, wanted, Kind.WRITE_CHECKER)


def with_result(nodes: Iterable[NodeRecord], *results: WriteCheckResult) -> list[NodeRecord]:
    """Return the nodes whose check has one of these results."""
    return [record for record in nodes if record.write_check is not None and record.write_check.result in results]


def lacks_ledger(record: NodeRecord) -> bool:
    """Return whether the node's ledger is known not to reach its volume."""
    return record.write_check is not None and record.write_check.result is WriteCheckResult.MISSING


def _own_commit(context: ReadOnlyContext, record: NodeRecord) -> TxID | None:
    """Return the node's last commit, if the node wrote that transaction itself.

    An earlier one could have come with its snapshot or with the recovered ledger, which another pod may have staged.
    """
    answers = context.answers(record)
    if record.joined_at is None or answers is None or answers.state is None or answers.network is None:
        return None
    commit, created = answers.commit, answers.network.create_tx_id
    if commit is None or commit.seqno <= answers.state.startup_seqno or (created and commit.seqno < created.seqno):
        return None
    return commit


def _is_due(context: ReadOnlyContext, record: NodeRecord, check: WriteCheck) -> bool:
    if record.ended is not None or record.stop is not None or check.result is WriteCheckResult.FOUND:
        return False
    if check.result is WriteCheckResult.PENDING:
        return True
    return not _is_exclusive(context, record) and context.now - check.at >= RETRY_AFTER


def _is_exclusive(context: ReadOnlyContext, record: NodeRecord) -> bool:
    claim = context.claim(record.volume)
    modes = claim.access_modes if claim is not None and claim.access_modes else (context.spec.storage.access_mode,)
    return AccessMode.READ_WRITE_ONCE_POD in modes


def _new_result(
    context: ReadOnlyContext, record: NodeRecord, check: WriteCheck
) -> tuple[WriteCheckResult, str | None] | None:
    """Return the result of a due check and its explanation, or None while the operator waits for it."""
    unchecked, recovery = WriteCheckResult.UNCHECKED, context.spec.recovery
    if _is_exclusive(context, record):
        return unchecked, "A second pod cannot mount a ReadWriteOncePod volume."
    if check.tx_id is None:
        is_overdue = context.now - max(record.joined_at or context.now, check.at) > recovery.start_deadline
        return (unchecked, "The node has not reported a committed transaction.") if is_overdue else None
    pod = own_pod(context.observation, Kind.WRITE_CHECKER, names.write_checker(record.name))
    if pod is None:
        refused = context.observation.refusal(CheckWrites, of=record.name)
        if refused is None or context.now - refused.since < REFUSED_FOR:
            return None
        return unchecked, f"The API server refused the pod for the check ({refused.reason}): {refused.message[:200]}"
    outcome = classify(Kind.WRITE_CHECKER, pod, context.now, recovery)
    if outcome.state is State.SUCCEEDED:
        return WriteCheckResult.FOUND, None
    if outcome.exit is None:
        return (unchecked, f"Pod {pod.name} did not start or did not finish.") if outcome.is_over else None
    if outcome.exit.exit_code == ExitCode.MISSING:
        return WriteCheckResult.MISSING, f"The committed transaction {check.tx_id} is not on volume {record.volume}."
    return unchecked, f"Pod {pod.name} failed: {describe_exit(outcome.exit, 200)}"
