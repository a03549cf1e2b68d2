"""Combines the nodes' answers to find the primary and to decide whether the quorum is permanently lost."""
