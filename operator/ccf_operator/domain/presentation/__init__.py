"""Turns state into the text that users read: messages, next steps, conditions and metrics.

The phase and the reason come from `domain.phase`, and the obstacles from `domain.obstacles`. Nothing that decides may
import this package.
"""
