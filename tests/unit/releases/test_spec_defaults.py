"""The API server stores the CRD's defaults in every spec, so a release can neither add nor change one."""

from __future__ import annotations

import json

from ccf_operator.api.crd import definition
from ccf_operator.domain.spec_digests import first_node_digest, probe_digest
from support.domain.given import inputs, spec
from support.releases.released import FIXTURES

CONSTRAINT = {"topologyKey": "rack"}
WRITTEN = {"enclave": {}, "pods": {"topologySpreadConstraints": [CONSTRAINT]}}
STORED = {
    "certificates": {"nodeValidityDays": 365, "serviceValidityDays": 365},
    "command": ["/opt/ccf/bin/js_generic"],
    "consensus": {"messageTimeout": "100ms", "electionTimeout": "5000ms"},
    "enclave": {"platform": "Virtual"},
    "ignoreFirstSigterm": False,
    "ledger": {"chunkSize": "5MB"},
    "ledgerSignatures": {"txCount": 5000, "delay": "1000ms"},
    "logFormat": "Text",
    "logLevel": "Info",
    "pods": {
        "hostSpread": "Required",
        "resources": {"requests": {"cpu": "100m", "memory": "256Mi"}},
        "runAsUser": 1000,
        "topologySpreadConstraints": [{**CONSTRAINT, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}],
        "zoneSpread": "Preferred",
    },
    "snapshots": {"txCount": 10000},
    "storage": {"size": "10Gi", "accessMode": "ReadWriteOnce"},
}
"""What the released CRDs make of `WRITTEN`, in the fields that a digest covers. Never change these values."""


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
    """The released plugin rejects any other field as unknown."""
    known = set(json.loads((FIXTURES / "b6311d00" / "surface.json").read_text())["CRD fields"])
    schema = definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    found = set(defaulted_fields(schema, "CCFNetwork.spec", known))
    assert "CCFNetwork.spec.pods.runAsUser" in found
    assert found - known == set()


def test_stored_defaults_are_still_the_defaults_so_that_an_upgrade_replaces_no_node() -> None:
    written, stored = spec(**WRITTEN), spec(**STORED)
    assert first_node_digest(stored, inputs()) == first_node_digest(written, inputs())
    assert probe_digest(stored) == probe_digest(written)
