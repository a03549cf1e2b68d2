"""Basic types and helpers that all other packages share, such as transaction IDs, names, labels and logging.

This package imports no other package of the operator.
"""
