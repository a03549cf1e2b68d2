"""The loop of each network. `reconcile` observes, decides, writes the status and then applies the effects."""
