"""Decides which nodes run only one worker thread.

With several workers, a rekey can write an entry that nothing decrypts, and a node that is alone commits it (CCF facts
§14.10). Larger networks keep CCF's default of two, because a slow disk blocks the only worker.
"""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.spec_digests import revision_digest


def gets_one_worker(spec: EffectiveSpec) -> bool:
    """Return whether a new node runs one worker. The default is in no digest, so it replaces no node."""
    return spec.nodes == 1 if spec.worker_threads is None else spec.worker_threads == 0


def has_one_worker(spec: EffectiveSpec, record: NodeRecord) -> bool:
    """Return whether a node is known to run one worker. Up to release 0.11.0, only its revision recorded that."""
    return bool(record.has_one_worker) or (spec.worker_threads == 0 and record.revision == revision_digest(spec))
