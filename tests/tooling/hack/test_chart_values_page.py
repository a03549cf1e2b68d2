import re

from hack import chart_values_page
from support.docs.pages import ROOT

ROW = re.compile(r"^\| `([^`]+)` \| (.+?) \| `(.*)` \| (.*) \|$", re.MULTILINE)


def test_chart_values_page_is_up_to_date() -> None:
    assert (ROOT / "docs/reference/chart-values.md").read_text() == chart_values_page.page(), "run: make docs"


def test_every_value_is_explained() -> None:
    rows = ROW.findall(chart_values_page.page())
    assert [name for name, _, _, description in rows if not description] == []
    assert len(rows) == len([line for line in chart_values_page.page().splitlines() if line.startswith("| `")])


def test_every_chart_has_a_section():
    headings = re.findall(r"^## (.+)$", chart_values_page.page(), re.MULTILINE)
    assert sorted(headings) == sorted(chart.name for chart in (ROOT / "charts").iterdir())


def test_row_shows_the_type_default_and_description() -> None:
    rows = {name: rest for name, *rest in ROW.findall(chart_values_page.section(ROOT / "charts/ccf-operator"))}
    assert rows["image.pullPolicy"][:2] == ["`Always` \\| `IfNotPresent` \\| `Never`", '"IfNotPresent"']
    assert rows["watchNamespaces"][:2] == ["list of string", "[]"]
    assert "PersistentVolumes" in rows["watchNamespaces"][2]
    assert '"memory": "512Mi"' in rows["resources"][1]
