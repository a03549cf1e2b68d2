"""The Kubernetes watches, run by kopf, that fill the watch cache and wake the loops."""
