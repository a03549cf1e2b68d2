"""Starts a new network from a backup."""
