"""Reads and changes Kubernetes objects through kubectl, and connects to pods."""
