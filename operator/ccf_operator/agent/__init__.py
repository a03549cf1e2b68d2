"""The member agent, which witnesses an open service and helps to open its recovered successor.

`decide` is the pure core. It uses `state` (what is stored), `memory` (what a restart may forget), `observation` (what
one poll finds), `successor_rule` and `opening_steps`. The other modules do the I/O.
"""
