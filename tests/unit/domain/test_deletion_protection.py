"""`spec.deletionProtection` is no part of a revision."""

import pytest

from ccf_operator.domain import spec_digests
from ccf_operator.domain.observation import SpecReferences
from support.domain.given import spec


@pytest.mark.parametrize("value", [True, False])
def test_changing_the_field_replaces_no_node(value: bool) -> None:
    before, after, inputs = spec(), spec(deletionProtection=value), SpecReferences()
    assert spec_digests.revision_digest(after) == spec_digests.revision_digest(before)
    assert spec_digests.pod_spec_digest(after) == spec_digests.pod_spec_digest(before)
    assert spec_digests.first_node_digest(after, inputs) == spec_digests.first_node_digest(before, inputs)


@pytest.mark.parametrize(("before", "now"), [(None, True), (True, False), (True, None)])
def test_returning_to_a_previous_revision_keeps_the_field(before: bool | None, now: bool | None) -> None:
    """Both `rollout abort` and the fallback use `with_settings`."""
    settings = spec_digests.revision_settings(spec(deletionProtection=before, workerThreads=1))
    restored = spec_digests.with_settings(spec(deletionProtection=now, workerThreads=2), settings)
    assert (restored.worker_threads, restored.deletion_protection) == (1, now)
