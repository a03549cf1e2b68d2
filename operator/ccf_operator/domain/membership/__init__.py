"""This package manages the nodes of a service: the first node, joiners, and the nodes to trust or remove."""
