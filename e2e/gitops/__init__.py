"""Runs the example repositories under real Flux and Argo CD on the local test cluster."""
