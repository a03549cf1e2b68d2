"""The code cites docs/development/ccf-facts.md by section number, so each cited section must exist."""

import re

from support.docs.pages import ROOT


def test_every_cited_section_exists():
    page = (ROOT / "docs/development/ccf-facts.md").read_text()
    surprises = page.partition("\n## 0 ")[2].partition("\n## ")[0]
    sections = {*re.findall(r"(?m)^#+ ([\d.]+) ", page), *(f"0.{n}" for n in re.findall(r"(?m)^(\d+)\. ", surprises))}
    files = (file for name in ("operator", "hack", "tests", "e2e") for file in (ROOT / name).rglob("*.py"))
    texts = [page, *(re.sub(r"RFC \d+ §", "", file.read_text()) for file in files)]
    cited = {number for text in texts for number in re.findall(r"§(\d+(?:\.\d+)?)", text)}
    assert {"0.20", "8.8"} <= cited
    assert cited - sections == set()
