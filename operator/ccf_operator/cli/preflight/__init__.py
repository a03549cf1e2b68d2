"""The checks of `kubectl ccf check`.

`reads.py` is the only module that talks to the cluster, and `checklist.py` passes its results to the other modules,
which are pure.
"""
