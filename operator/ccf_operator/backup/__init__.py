"""Copies a network's ledger to backup storage, verifies the copy, and restores it to a volume.

This package runs in helper pods. It is the only one that imports the object storage library, so the operator process
does not load it.
"""
