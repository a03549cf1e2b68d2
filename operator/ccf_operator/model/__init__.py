"""Basic types and pure functions that all other packages share, such as transaction IDs, names and labels.

This package imports no other package of the operator.
"""
