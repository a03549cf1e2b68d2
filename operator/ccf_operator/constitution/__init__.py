"""Runs constitutions outside a CCF node, for the operator and the plugin."""
