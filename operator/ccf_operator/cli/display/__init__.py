"""Formats values and writes the output of every command."""
