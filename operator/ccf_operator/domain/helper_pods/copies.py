"""This module stops the helper pods that the operator did not create for this CCFNetwork, such as restored ones.

A copy does nothing (`contract.original_pod`), but it takes the name of a pod that the network may need. A copy from
release 0.5.0 or earlier cannot know what it is, and works for the original network until it is stopped.
"""

from collections.abc import Iterator

from ccf_operator.domain.cluster.pod_release import claim_held_by
from ccf_operator.domain.effects import DeletePod, StopSidecars
from ccf_operator.domain.helper_pods.policy import POLICIES, kind_of
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.model import labels


def copied_pod_changes(observation: Observation) -> Iterator[DeletePod | StopSidecars]:
    """Yield the effects that delete the copies. A copy that keeps a ledger from being deleted is only stopped."""
    for pod in observation.pods.values():
        kind = kind_of(pod)
        if kind is None or pod.deleting or not _is_stray(pod, observation.uid):
            continue
        if pod.machine is None or claim_held_by(observation, pod) is None:
            yield DeletePod(pod=pod.name, uid=pod.uid, grace_seconds=POLICIES[kind].grace_seconds)
        elif not pod.has_deadline:
            yield StopSidecars(pod=pod.name, uid=pod.uid)


def _is_stray(pod: PodView, network_uid: str) -> bool:
    if labels.BACKUP_UID in pod.labels:
        return False  # The loop of its CCFBackup deletes it. That loop may also be about to confirm a new pod.
    is_from_operator = pod.labels.get(labels.MANAGED_BY) == labels.FIELD_MANAGER
    return is_from_operator and (pod.may_be_copy or pod.owner_uid != network_uid)
