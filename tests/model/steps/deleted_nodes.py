"""Steps for the histories in which a cloud deletes the Nodes of a majority."""

import re

from ccf_operator.api.reasons import Reason
from model.cloud import UNSYNCED
from model.steps.scenarios import has_winner
from model.steps.volumes import run_for

ALL_VERIFIED = {"allVolumesVerified": True}
ASSERTED = ALL_VERIFIED | {"deletedHostsCannotWrite": True}
_DELETE_ATTACHMENT = re.compile(
    r"^(?:kubectl get node (\S+) 2>&1 \| grep -F '[^']+' && )?kubectl delete volumeattachment (\S+)", re.MULTILINE
)


def approve_in_advance(history, standing):
    recovery = history.spec.recovery.model_dump(by_alias=True, exclude_defaults=True) | {"standingApproval": standing}
    history.spec = history.spec.model_copy(update={"recovery": type(history.spec.recovery)(**recovery)})
    history.generation += 1


def majority_hosts(history):
    """Return the hosts of the primary and of enough backups for a majority."""
    pods = sorted(history.processes(), key=lambda pod: not pod.process.leads)
    return [pod.machine for pod in pods[: len(pods) // 2 + 1]]


def delete_vms(history, hosts):
    """The cloud deletes the VMs and their Nodes, and replaces them."""
    for host in hosts:
        history.cluster.remove_host(host, unsynced=UNSYNCED)
        history.cluster.add_host(history.cluster.zone(host))


def delete_nodes_of_running_hosts(history, hosts):
    """The hosts are cut off from the operator and the API server. Automation deletes their Nodes, and adds others."""
    for host in hosts:
        history.cluster.disconnect_host(host)
        history.cluster.declare_host_lost(host, deleted=True, lingers=False)
        history.cluster.add_host(history.cluster.zone(host))


def delete_majority(history, pick, how):
    """Each host of a majority either dies or keeps running. In some variants, so does the remaining host."""
    hosts = history.trusted_machines() if how == 7 else majority_hosts(history)
    for number, host in enumerate(hosts):
        fault = delete_vms if pick >> number & 1 else delete_nodes_of_running_hosts
        fault(history, [host])


def advised_attachments(advice):
    """Return each VolumeAttachment that a command deletes, with the Node that it requires to be absent, if any."""
    return {name: host for host, name in _DELETE_ATTACHMENT.findall(advice)}


def release_disks_as_advised(history, advice=None):
    """Run the commands that delete VolumeAttachments, by default from the next step. Return how many there were."""
    attachments = advised_attachments(advice or history.status.next_step)
    for name, host in attachments.items():
        if not host or not history.cluster.machines[host].exists:
            history.cluster.delete_attachment(name)
    return len(attachments)


def has_chosen_or_asks(history):
    return has_winner(history) or history.status.reason == Reason.APPROVAL_REQUIRED


def write_until_the_choice(history):
    """Clients keep writing to whatever is left of the old service. Return the seconds until the attempt decides."""

    def write_unless_chosen():
        history.write()
        return has_chosen_or_asks(history)

    return run_for(history, 900, 15, write_unless_chosen)
