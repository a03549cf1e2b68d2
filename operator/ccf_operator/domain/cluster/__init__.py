"""This package handles changes that the cluster makes to a network's objects: PVCs, owner references and deletions."""
