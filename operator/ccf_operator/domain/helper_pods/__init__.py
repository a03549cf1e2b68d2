"""Helper pods run one task for a network and then exit: they scan, verify, copy or restore a ledger, or probe an image.

A feature declares the pods that it wants and interprets their reports. `lifecycle` creates and deletes the pods,
`outcome` classifies them, and `policy` lists how the kinds differ.
"""
