"""Finds and tracks the obstacles that keep a network from making progress, for `status.obstacles`."""
