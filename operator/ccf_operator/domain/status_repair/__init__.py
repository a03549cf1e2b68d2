"""Detects and repairs a status that was edited, lost or restored from an older copy."""
