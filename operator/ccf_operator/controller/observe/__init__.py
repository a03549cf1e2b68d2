"""The first step of a reconcile: reading the Kubernetes objects of a network and querying its nodes."""
