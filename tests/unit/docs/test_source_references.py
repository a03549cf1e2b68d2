"""The modules and functions that the architecture and the recovery rules name exist."""

import re

from support.docs.pages import ROOT

SOURCE = ROOT / "operator/ccf_operator"


def test_every_recovery_step_names_an_existing_function() -> None:
    page = (ROOT / "docs/concepts/architecture.md").read_text()
    section = page.partition("## One recovery")[2].partition("\n## ")[0]
    steps = re.findall(r"^\d+\. .*", section, re.MULTILINE)
    assert steps
    for step in steps:
        function, module = re.findall(r"`(.+?)`", step)
        assert f"\ndef {function}(" in (SOURCE / module).read_text(), step


def test_every_recovery_rule_names_existing_modules() -> None:
    page = (ROOT / "docs/development/recovery-rules.md").read_text()
    _introduction, *rules = re.split(r"^(?=\d+\. )", page, flags=re.MULTILINE)
    assert rules
    for rule in rules:
        modules = re.findall(r"`(\S+\.py)`", rule)
        assert modules, rule
        assert [module for module in modules if not (SOURCE / module).is_file()] == []
