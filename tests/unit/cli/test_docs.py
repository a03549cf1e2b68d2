"""Commands that the documentation shows exist, with the options they are shown with."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.cli.display.cluster_flags import selecting, with_flags
from ccf_operator.cli.views.recovery_plan import plan
from support.cli.documented import parse
from support.cli.phases import WORLDS, observe
from support.cli.screens import advised_commands

ROOT = Path(__file__).resolve().parents[3]
PAGES = sorted({*(ROOT / "docs").rglob("*.md")} - {ROOT / "docs/reference/cli.md"})
SHOWN = re.compile(r"kubectl[ -]ccf (?!is|\[)([^`\n#>|)]+?)(?=  |[`\n#>|)])")


def shown(file: Path) -> Iterator[str]:
    for found in SHOWN.finditer(file.read_text()):
        yield found.group(1).strip()


@pytest.mark.parametrize("file", ["README.md", *(str(page.relative_to(ROOT)) for page in PAGES)])
def test_documented_commands_parse(file: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("CERT", "KEY", "ENC_KEY"):
        monkeypatch.setenv(f"CCF_MEMBER_{name}", "file.pem")
    for line in shown(ROOT / file):
        if not line.startswith("--"):
            parse(line)


def test_the_members_pages_show_commands() -> None:
    assert len(list(shown(ROOT / "docs/operate/member-tasks.md"))) >= 12
    assert len(list(shown(ROOT / "docs/operate/hsm-keys.md"))) >= 12


@pytest.mark.parametrize("name", WORLDS)
def test_suggested_commands_parse(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in ("CERT", "KEY", "ENC_KEY"):
        monkeypatch.setenv(f"CCF_MEMBER_{variable}", "file.pem")
    network = observe(WORLDS[name]()).network
    flags = ["--namespace", "prod", "--context", "x y"]
    with selecting(flags):
        commands = [*advised_commands(network, *flags), *(with_flags(one.command) for one in plan(network).choices)]
    for command in commands:
        if " taint node " not in command:
            parse(command.removeprefix("kubectl ccf "))
