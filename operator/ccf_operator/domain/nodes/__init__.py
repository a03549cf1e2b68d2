"""This package tracks each CCF node: its pod, whether it has terminated, and whether it responds."""
