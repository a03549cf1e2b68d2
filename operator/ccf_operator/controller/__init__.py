"""The controller watches Kubernetes objects and reconciles them.

A reconcile observes the current state, decides what to do, writes the status, and then applies effects. An effect is
one requested action, such as creating a pod or sending a proposal.
"""
