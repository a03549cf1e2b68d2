"""Lists the storage checks for nodes that answer the operator but not their peers."""

from collections.abc import Iterable

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import may_respond_with_hung_disk
from ccf_operator.domain.presentation.message import Step, listed
from ccf_operator.domain.presentation.offers import commands_for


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
    return [Step(text, commands_for(context).kubectl("describe", "pvc", *(record.volume for record in suspects)))]
