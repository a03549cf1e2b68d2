"""Renders the state of a network: its status, its recovery, its governance and the next steps."""
