"""A release cannot parse a spec field that it does not know, so the rollback notes must name each such field."""

from __future__ import annotations

import pytest

from support.docs.pages import ROOT
from support.releases.release_surface import crd_fields
from support.releases.released import read

NOTES = ROOT / "docs" / "reference" / "upgrade-notes.md"
RELEASES = {"0.7.0": "db79448a", "0.6.0": "349473bb", "0.5.0": "5a2af9da", "0.4.0": "d41ba519", "0.3.0": "d4580347"}


def notes_down_to(version):
    rollbacks = NOTES.read_text().partition("## Roll back the operator")[2]
    earlier, heading, rest = rollbacks.partition(f"### To {version}\n")
    assert heading, f"the notes have no section for {version}"
    return earlier + rest.partition("\n### ")[0]


def spec_fields_unknown_to(release):
    """Return the outermost new fields, each without its kind and the prefix `spec`."""
    known = set(read(release, "surface.json")["CRD fields"])
    new = (field for field in crd_fields(ROOT) if field not in known and field.rpartition(".")[0] in known)
    return {field.partition(".spec.")[2].removesuffix("[]") for field in new if field.split(".")[1] == "spec"}


@pytest.mark.parametrize("version", RELEASES)
def test_rollback_notes_name_every_spec_field_that_the_release_lacks(version) -> None:
    unknown = spec_fields_unknown_to(RELEASES[version])
    notes = notes_down_to(version).replace("`spec.", "`")
    assert unknown
    assert [field for field in unknown if f"`{field}`" not in notes] == []
