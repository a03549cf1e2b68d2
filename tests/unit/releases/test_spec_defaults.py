"""The API server must not add a field to a spec that the released plugin rejects as unknown."""

from __future__ import annotations

import json

from ccf_operator.api.crd import definition
from support.releases.released import FIXTURES


def defaulted_fields(schema, path, known):
    """Yield the fields that the API server can add to an object that uses only known fields."""
    if isinstance(schema.get("default"), dict) and "properties" in schema:
        yield from (f"{path}.{name}" for name in schema["default"])
    for name, field in schema.get("properties", {}).items():
        if "default" in field:
            yield f"{path}.{name}"
        if f"{path}.{name}" in known:
            yield from defaulted_fields(field, f"{path}.{name}", known)
    if "items" in schema:
        yield from defaulted_fields(schema["items"], f"{path}[]", known)


def test_only_released_fields_have_a_default_in_the_crd() -> None:
    known = set(json.loads((FIXTURES / "b6311d00" / "surface.json").read_text())["CRD fields"])
    spec = definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    found = set(defaulted_fields(spec, "CCFNetwork.spec", known))
    assert "CCFNetwork.spec.pods.runAsUser" in found
    assert found - known == set()
