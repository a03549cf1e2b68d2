"""The demo opens a CCF network, stops a majority of its nodes, and shows an unattended recovery.

`python -m e2e.demo` runs it, and `python -m e2e.demo clean` removes what it created.
"""
