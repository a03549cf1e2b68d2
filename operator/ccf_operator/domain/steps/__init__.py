"""The steps of a decision. `decide` calls them in order.

This package is the only place that changes the status. A step asks rules in the other packages what should happen,
assigns the results to `draft.status`, and adds effects and events with `draft.add`.
"""
