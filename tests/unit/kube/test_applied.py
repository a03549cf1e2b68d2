from typing import Any

import pytest

from ccf_operator.kube.applied import is_as_applied, with_digest

SPEC = {"selector": {"app": "ccf"}, "ports": [{"port": 443}]}
OURS, THEIRS = {"manager": "ccf-operator"}, {"manager": "kubectl-edit"}


@pytest.mark.parametrize(
    ("applied", "now", "writers", "expected"),
    [
        pytest.param(SPEC, SPEC, [OURS], True, id="untouched"),
        pytest.param(SPEC, {**SPEC, "ports": [{"port": 443, "protocol": "TCP"}]}, [OURS], True, id="with defaults"),
        pytest.param(SPEC, SPEC, [OURS, {**THEIRS, "subresource": "status"}], True, id="with a status"),
        pytest.param(SPEC, {**SPEC, "selector": {"app": "ccf", "a": "b"}}, [OURS, THEIRS], False, id="narrowed"),
        pytest.param(SPEC, {**SPEC, "ports": []}, [OURS], False, id="a port removed"),
        pytest.param({**SPEC, "old": 1}, {**SPEC, "old": 1}, [OURS], False, id="a field that is wanted no more"),
    ],
)
def test_object_needs_no_apply_only_while_it_matches_the_manifest(
    applied: Any, now: Any, writers: Any, expected: bool
) -> None:
    metadata = {**with_digest({"metadata": {}, "spec": applied})["metadata"], "managedFields": writers}
    assert is_as_applied({"metadata": metadata, "spec": now}, with_digest({"metadata": {}, "spec": SPEC})) is expected
