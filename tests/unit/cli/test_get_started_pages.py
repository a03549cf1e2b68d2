"""The get-started pages show the manifests that their commands write, and what `init` prints."""

import shlex
from pathlib import Path

import yaml

from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import ensure_encryption_key, ensure_signing_key
from ccf_operator.cli.errors import Exit
from support.docs.pages import blocks
from unit.cli.new_networks import kubectl as kubectl

IMAGE = "registry.example/ccf-app:7.0.34"


def first_block(page: str, section: str, language: str) -> str:
    return next(block.text for block in blocks(page) if (block.section, block.language) == (section, language))


def run_init_with_arguments_of(command: str) -> None:
    """Run `init` with the arguments of an `init` or `create` command. Both commands write the same directory."""
    _kubectl, _ccf, _subcommand, *arguments = shlex.split(command.replace("$CCF_IMAGE", IMAGE))
    assert run(["init", *arguments]) == Exit.DONE


def test_quickstart_shows_the_whole_manifest_that_its_command_writes() -> None:
    page, section = "get-started/quickstart.md", "Create the network"
    run_init_with_arguments_of(first_block(page, section, "sh"))
    written = yaml.safe_load(Path("build/quickstart/network.yaml").read_text())
    assert yaml.safe_load(first_block(page, section, "yaml")) == written


def test_production_page_shows_the_settings_and_the_first_line_that_its_command_writes(capsys) -> None:
    page, section = "get-started/create-a-network.md", "Write the directory"
    for member in ("alice", "bob", "carol"):
        ensure_signing_key(Path(), member)
        ensure_encryption_key(Path(), member)
    run_init_with_arguments_of(first_block(page, section, "sh"))
    assert capsys.readouterr().out.startswith(first_block(page, section, "text"))
    written = yaml.safe_load(Path("bank/network.yaml").read_text())["spec"]
    del written["members"], written["constitution"]
    assert yaml.safe_load(first_block(page, section, "yaml"))["spec"] == written
