"""The CCF operator and its kubectl plugin."""

__version__ = "0.12.0"
"""The only source of the version. Both distributions and `make release` read it, and a test checks the chart."""
