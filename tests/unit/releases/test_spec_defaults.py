"""The API server stores the CRD's defaults in every spec, so a release cannot change one."""

from ccf_operator.domain.spec_digests import first_node_digest, probe_digest
from support.domain.given import inputs, spec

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


def test_stored_defaults_are_still_the_defaults_so_that_an_upgrade_replaces_no_node() -> None:
    written, stored = spec(**WRITTEN), spec(**STORED)
    assert first_node_digest(stored, inputs()) == first_node_digest(written, inputs())
    assert probe_digest(stored) == probe_digest(written)
