"""Runs the plugin as `python -m ccf_operator.cli`."""

from ccf_operator.cli import main

main()
