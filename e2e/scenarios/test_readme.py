"""The manifest of the README, with nothing but its image replaced."""

import re
from dataclasses import dataclass
from typing import Any

import pytest
import yaml

from e2e.harness.consortium import Consortium
from e2e.harness.kubectl import Object
from e2e.harness.network import Network, Setting
from support.consortium.members import generate_member
from support.docs.pages import ROOT


@dataclass
class ReadmeNetwork(Network):
    def manifest(self, **changes: Any) -> Object:
        [text] = re.findall(r"(?s)```yaml\n(.*?)```", (ROOT / "README.md").read_text())
        manifest: Object = yaml.safe_load(text)
        manifest["spec"] |= {"image": self.setting.image, **changes}
        return manifest


@pytest.mark.extended
@pytest.mark.ccf_release
def test_manifest_of_the_readme_opens_and_recovers_every_committed_entry(setting: Setting) -> None:
    if setting.command or not setting.enforces_policies:
        pytest.skip("the manifest needs the default command, and a cluster that enforces NetworkPolicies")
    bank = ReadmeNetwork(setting, consortium=Consortium(threshold=1, members=[generate_member("alice")]))
    try:
        bank.open_with_writer()
        bank.kill(*bank.majority())
        bank.let_members_recover()
        bank.check_nothing_is_missing()
    finally:
        bank.stop()
