"""Prepares the files and the objects of a new network, for `init` and `create`."""
