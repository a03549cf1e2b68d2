from pathlib import Path
from types import ModuleType

import pytest

from ccf_operator.ccf.versions.capabilities import CAPABILITIES
from ccf_operator.ccf.versions.upgrades import Refusal
from hack import configuration_page, versions_page

REFERENCE = Path(__file__).resolve().parents[3] / "docs" / "reference"

PAGES = pytest.mark.parametrize(
    ("module", "name"), [(versions_page, "versions.md"), (configuration_page, "ccf-configuration.md")]
)


@PAGES
def test_version_and_configuration_pages_are_up_to_date(module: ModuleType, name: str, tmp_path: Path) -> None:
    module.main([str(tmp_path / name)])
    assert (REFERENCE / name).read_text() == (tmp_path / name).read_text(), "run: make docs"


def test_every_capability_and_refusal_is_on_the_page() -> None:
    page = versions_page.page()
    assert [capability for capability, row in CAPABILITIES.items() if f"| {row.means} |" not in page] == []
    assert [refusal for refusal in Refusal if f"| `{refusal.value}` |" not in page] == []
