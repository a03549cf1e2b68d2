"""Outages of a network on a managed cluster, for the plugin's screens."""

from model.cloud import production_network
from model.steps.deleted_nodes import ALL_VERIFIED, approve_in_advance, delete_vms, majority_hosts
from model.steps.volumes import run_for


def unattended_network():
    """Return the network of `init --unattended` on zonal disks, with a spare host in each zone."""
    history = production_network("abcabc")
    approve_in_advance(history, ALL_VERIFIED)
    history.write()
    history.settle()
    return history


def two_nodes_deleted():
    """Two VMs died three minutes ago, and the cloud has deleted their Nodes."""
    history = unattended_network()
    delete_vms(history, majority_hosts(history))
    run_for(history, 180, 10)
    return history
