"""Gives every new node of a history a staging pod, without the other effects of `spec.confidential`."""

from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import patch

from ccf_operator.api.node_status import Staging
from ccf_operator.domain import staging_pods
from ccf_operator.domain.nodes import new_records


@contextmanager
def staging_pods_enabled() -> Iterator[None]:
    """Use this as a context manager or as a decorator."""
    with patch.object(new_records, "staging_for", lambda _spec: Staging()):
        yield


def is_enabled() -> bool:
    return vars(new_records)["staging_for"] is not staging_pods.staging_for
