"""Every complete manifest of the operator's kinds in the documentation is valid."""

import re

import pytest
import yaml
from pydantic import ValidationError

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.backup import CCFBackupSpec
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.api.decision import CCFRecoveryDecisionSpec
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.model import labels
from support.docs.pages import ROOT, blocks

SPECS = {
    labels.ARCHIVE_KIND: CCFArchiveSpec,
    labels.KIND: CCFNetworkSpec,
    labels.DECISION_KIND: CCFRecoveryDecisionSpec,
    labels.BACKUP_KIND: CCFBackupSpec,
    labels.SCHEDULE_KIND: CCFBackupScheduleSpec,
}
README = "../README.md"
LITERAL_HERE_DOCUMENT = re.compile(r"<<'EOF'[^\n]*\n(.*?)^EOF$", re.DOTALL | re.MULTILINE)


def manifests():
    """Yield the manifests in YAML blocks, and in here-documents that the shell does not expand."""
    pages = sorted(str(page.relative_to(ROOT / "docs")) for page in (ROOT / "docs").rglob("*.md"))
    for page in [README, *pages]:
        for block in blocks(page):
            for text in [block.text] if block.language == "yaml" else LITERAL_HERE_DOCUMENT.findall(block.text):
                if re.search(rf"^apiVersion: {re.escape(labels.GROUP)}/", text, re.MULTILINE):
                    for document in filter(None, yaml.safe_load_all(text)):
                        if document.get("apiVersion", "").startswith(labels.GROUP):
                            yield pytest.param(document, id=str(block))


def validate(manifest):
    assert manifest["apiVersion"] == labels.API_VERSION
    assert manifest["metadata"].keys() & {"name", "generateName"}
    SPECS[manifest["kind"]].model_validate(manifest["spec"], extra="forbid")


@pytest.mark.parametrize("manifest", list(manifests()))
def test_the_manifest_is_valid(manifest):
    validate(manifest)


@pytest.mark.parametrize("page", [README, "operate/backup-storage.md"])
def test_manifests_are_found_in_the_pages(page):
    assert any(found.id.startswith(page) for found in manifests())


def test_readme_shows_the_columns_that_kubectl_prints():
    crd = yaml.load((ROOT / "crds/ccf.dev_ccfnetworks.yaml").read_bytes(), yaml.CSafeLoader)
    [version] = crd["spec"]["versions"]
    columns = [column["name"].upper() for column in version["additionalPrinterColumns"] if not column.get("priority")]
    [watch] = [block.text for block in blocks(README) if block.language == "console"]
    assert watch.splitlines()[1].split() == ["NAME", *columns]


@pytest.mark.parametrize("mistake", [{"node": 3}, {"storage": {"class": "fast"}}, {"nodes": 0}])
def test_invalid_manifest_is_rejected(mistake):
    manifest = yaml.safe_load((ROOT / "examples/minimal.yaml").read_text())
    validate(manifest)
    manifest["spec"] |= mistake
    with pytest.raises(ValidationError):
        validate(manifest)
