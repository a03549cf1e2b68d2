"""Recovers a network from existing PVCs that its status does not know."""
