"""Support code for the scenarios and the demo: kubectl, members, clients and fault injection."""
