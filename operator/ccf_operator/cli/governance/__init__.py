"""Builds, checks and signs the messages that members send."""
