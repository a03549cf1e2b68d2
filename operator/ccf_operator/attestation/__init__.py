"""Verifies the attestation of CCF nodes against AMD's roots and a member's own policy.

The package does no I/O and knows nothing about Kubernetes or the plugin. Start with `verifier.verify`.
"""
