"""Manifests that the tests start from."""

from typing import Any

from integration.world.images import program

IMAGE = "registry.example/ccf-app:7.0.0"
VERSION = str(program(IMAGE).version)
"""The CCF version in the image."""


def minimal(name: str = "bank", **spec: Any) -> dict[str, Any]:
    """Return a minimal CCFNetwork manifest. `spec` overrides its fields."""
    return {
        "apiVersion": "ccf.dev/v1alpha1",
        "kind": "CCFNetwork",
        "metadata": {"name": name},
        "spec": {
            "image": IMAGE,
            "ccfVersion": VERSION,
            "members": [member("alice")],
            "constitution": {"configMapRef": {"name": "bank-constitution"}},
            **spec,
        },
    }


def member(name: str, **fields: Any) -> dict[str, Any]:
    """Return a member whose certificate and encryption key are in a ConfigMap."""
    return {
        "name": name,
        "certificate": {"configMapKeyRef": {"name": "bank-members", "key": f"{name}_cert.pem"}},
        "encryptionPublicKey": {"configMapKeyRef": {"name": "bank-members", "key": f"{name}_enc_pubk.pem"}},
        **fields,
    }


def without_share(name: str, **fields: Any) -> dict[str, Any]:
    """Return a member that has no encryption key, and so no recovery share."""
    return {key: value for key, value in member(name, **fields).items() if key != "encryptionPublicKey"}
