"""Renders Kubernetes manifests and CCF configuration files from the operator's decisions, without any API calls."""
