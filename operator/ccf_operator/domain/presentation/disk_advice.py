"""Lists the storage checks for nodes whose disk may hang although nothing reports that."""

from collections.abc import Iterable

from ccf_operator.api.node_status import NodeRecord, UnresponsiveCause
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import is_sync_stuck, may_respond_with_hung_disk
from ccf_operator.domain.presentation.message import Step, listed
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.quorum.stalls import sole_voter

_WITHOUT_REPLY = (UnresponsiveCause.NO_REPLY, UnresponsiveCause.TIMED_OUT)
_KEEP_SOLE_NODE = (
    "Do not stop the node or start a recovery while its disk hangs. It can have reported commits that it has not "
    "written yet, and no other node has them."
)


def check_disks(context: ReadOnlyContext, unheard: Iterable[NodeRecord]) -> list[Step]:
    """Return the check for those of the nodes whose disk may hang unnoticed. The result is empty if there are none.

    A sync that succeeds does not clear a disk, because a frozen file system has nothing to sync.
    """
    responding = (record for record in unheard if record.ended is None and context.answers(record) is not None)
    suspects = [record for record in responding if may_respond_with_hung_disk(record)]
    if not suspects:
        return []
    text = (
        "A node whose disk hangs also responds to the operator but not to its peers. If the network works, check the "
        f"storage of {listed('node', [record.name for record in suspects])}:"
    )
    return [_describe_volumes(context, text, suspects)]


def check_disks_of_silent_nodes(context: ReadOnlyContext, silent: Iterable[NodeRecord]) -> list[Step]:
    """Return the check for those of the nodes whose only worker may be waiting for its disk."""
    waiting = [
        record
        for record in silent
        if record.has_one_worker and record.silence is not None and record.silence.cause in _WITHOUT_REPLY
    ]
    warnings = [Step(_KEEP_SOLE_NODE)] if sole_voter(context.status) in waiting else []
    suspects = [record for record in waiting if not is_sync_stuck(context, record)]
    if not suspects:
        return warnings
    text = (
        "A node with one worker thread stops responding while its disk hangs, and continues when the disk does. "
        f"Check the storage of {listed('node', [record.name for record in suspects])}:"
    )
    return [_describe_volumes(context, text, suspects), *warnings]


def _describe_volumes(context: ReadOnlyContext, text: str, nodes: list[NodeRecord]) -> Step:
    return Step(text, commands_for(context).kubectl("describe", "pvc", *(record.volume for record in nodes)))
