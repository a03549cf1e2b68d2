"""Tracks what the members still have to do, and decides what the operator member signs."""
