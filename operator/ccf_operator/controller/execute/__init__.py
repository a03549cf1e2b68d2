"""The last step of a reconcile: applying its effects (the requested actions), after the status has been written."""
