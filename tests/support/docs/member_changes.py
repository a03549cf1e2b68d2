"""Follows docs/operate/manage-members.md as alice, bob and carol, whose key files are in the directory."""

import json
from collections.abc import Callable, Iterable
from pathlib import Path

from support.consortium.members import GeneratedMember
from support.docs.pages import Block
from support.docs.terminal import Terminal

FOUNDERS = ("alice", "bob", "carol")


def write_keys(members: Iterable[GeneratedMember], directory: Path) -> None:
    for one in members:
        (directory / f"{one.name}_cert.pem").write_text(one.certificate_pem)
        (directory / f"{one.name}_privk.pem").write_text(one.key_pem)


def run_as(terminal: Terminal, name: str, commands: str, within: float = 120) -> str:
    keys = f"export CCF_MEMBER_CERT={name}_cert.pem CCF_MEMBER_KEY={name}_privk.pem"
    return terminal.run(f"(\n{keys}\n{commands}\n)", within)


def agree(terminal: Terminal, commands: str) -> None:
    """Run the commands as one founder after the other, until their proposal is accepted."""
    assert any("accepted and applied" in run_as(terminal, name, commands) for name in FOUNDERS)


def shares(terminal: Terminal) -> tuple[int, list[str]]:
    """Return the recovery threshold, and the names of the members that have an encryption key."""
    listed = json.loads(terminal.run("kubectl ccf members bank -o json 2>/dev/null"))
    return listed[0]["recoveryThreshold"], [one["name"] for one in listed if one["recoveryRole"] != "NonParticipant"]


def follow_change(terminal: Terminal, section: Iterable[Block], after_each_step: Callable[[], None]) -> str:
    """Add a member or rotate its keys, and return the output of the section's final check."""
    generate, first_proposal, acknowledge, second_proposal, check = section
    terminal.run(generate.text)
    agree(terminal, first_proposal.text)
    after_each_step()
    assert "now an active member" in terminal.run(acknowledge.text)
    after_each_step()
    agree(terminal, second_proposal.text)
    after_each_step()
    return terminal.run(check.text)
