"""The last step of a reconcile: applying the effects, after the status has been written."""
