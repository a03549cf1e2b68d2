"""Reads the text, keys and policies that users provide, within limits on size and nesting."""
