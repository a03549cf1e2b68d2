"""Tests that the Kustomize configuration covers every reference in the CRDs."""

from ccf_operator.api.references import OBJECT_NAME_PATTERN
from hack.kustomize_config import configuration, fields
from support.docs.pages import ROOT

NAMED_BY_THE_OPERATOR = {
    "spec/restore/backup",
    "spec/restoreDrill/backup",
    "spec/rollout/replace",
    "spec/schedule/name",
    "spec/stoppedNodes",
    "spec/volume",
}


def test_shipped_file_is_up_to_date():
    assert (ROOT / "operator/ccf_operator/cli/new_network/kustomizeconfig.yaml").read_text() == configuration()


def test_every_field_with_an_object_name_is_listed():
    text, names = configuration(), {path for path, schema in fields() if OBJECT_NAME_PATTERN in str(schema)}
    assert len(names) > 30
    assert {path for path in names if f"path: {path}}}" not in text} <= NAMED_BY_THE_OPERATOR
