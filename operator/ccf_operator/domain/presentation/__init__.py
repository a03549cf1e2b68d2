"""Turns state into the text that users read: messages, next steps, conditions and metrics.

The phase and the reason come from `domain.phase`, and the obstacles from `domain.obstacles`. Modules that decide what
the operator does must not import this package, so that wording never affects behavior.
"""
