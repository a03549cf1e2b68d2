"""Proxy variables in the form that a container and `spec.env` share."""

from typing import Any

PASSWORD = "hunter2"
PROXY = f"http://me:{PASSWORD}@proxy.example:3128"


def variables(**values: str) -> list[dict[str, Any]]:
    """Return variables with literal values, in the given order."""
    return [{"name": name, "value": value} for name, value in values.items()]


def from_secret(name: str) -> dict[str, Any]:
    """Return a variable whose value is in a Secret."""
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": "proxy", "key": "value"}}}
