"""The help groups the commands, and every command shows an example that parses."""

import re
import shlex

import pytest

from ccf_operator.api.reasons import Reason
from ccf_operator.cli.app import GROUPS, run
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.examples import EXAMPLES
from hack import cli_reference
from support.cli.documented import COMMANDS


def command_paths(command, *path):
    yield " ".join(path)
    for name, subcommand in getattr(command, "commands", {}).items():
        if not subcommand.hidden:
            yield from command_paths(subcommand, *path, name)


PATHS = list(command_paths(COMMANDS))


@pytest.mark.parametrize("path", PATHS)
def test_every_command_shows_an_example_that_parses(path, capsys, monkeypatch):
    for variable in ("CERT", "KEY"):
        monkeypatch.delenv(f"CCF_MEMBER_{variable}", raising=False)
    assert run([*path.split(), "--help"]) == Exit.DONE
    text = capsys.readouterr().out
    assert "[[" not in text
    examples = re.findall(r"(?m)^  kubectl ccf (.*)", text.partition("\nExamples:\n")[2])
    assert examples
    for example in examples:
        words, command = shlex.split(example.partition(" > ")[0]), COMMANDS
        assert words[: len(path.split())] == path.split()
        while hasattr(command, "commands"):
            command = command.commands[words.pop(0)]
        if words != ["--help"]:
            command.make_context(command.name, words)


def test_no_example_belongs_to_a_missing_command():
    assert set(EXAMPLES) == set(PATHS)


def test_the_help_and_the_reference_page_have_the_same_groups_and_examples(capsys):
    groups = [
        "For platform engineers",
        "For the person on call",
        "For consortium members",
        "For consortium members during a recovery",
        "For application users",
    ]
    assert run(["--help"]) == Exit.DONE
    assert re.findall(r"(?m)^(\w[\w ]*):$", capsys.readouterr().out) == ["Options", *groups, "Examples"]
    page = cli_reference.page()
    assert re.findall(r"(?m)^## (.*)", page) == [*groups, "Shared options", "Exit codes"]
    assert page.count("--known-txid TXID") == 1
    for path in filter(None, PATHS):
        assert all(f"\nkubectl ccf {words}\n" in page for words in EXAMPLES[path].values())


def help_paragraphs(capsys, *command):
    assert run([*command, "--help"]) == Exit.DONE
    return [" ".join(paragraph.split()) for paragraph in capsys.readouterr().out.split("\n\n")]


def test_every_command_is_listed_under_one_role():
    assert [name for group in GROUPS.values() for name in group] == list(COMMANDS.commands)


def test_the_commands_for_an_outage_are_listed_for_the_person_on_call():
    assert {"status", "logs", "recovery", "failover", "backups", "restore"} <= set(GROUPS["For the person on call"])


@pytest.mark.parametrize("command", ["approve", "abort"])
def test_the_help_of_a_destructive_decision_starts_with_the_worst_case(command, capsys):
    _usage, _summary, first, *_ = help_paragraphs(capsys, "recovery", command)
    assert first.startswith("At worst, you permanently lose committed transactions")


@pytest.mark.parametrize(
    ("command", "situation", "consequence"),
    [
        ("approve", Reason.APPROVAL_REQUIRED, "lose every transaction that it lacks"),
        ("approve", Reason.APPROVAL_REQUIRED, "ledger forks"),
        ("approve", Reason.MAY_HAVE_OPENED, "discard everything"),
        ("approve", Reason.TWO_SERVICES, "only the old service committed"),
        ("approve", Reason.ARCHIVE_UNREACHABLE, "ledger forks"),
        ("abort", Reason.TWO_SERVICES, "only the recovered service committed"),
        ("abort", "No new attempt", "outage continues"),
        ("abort", "before you resume", "fork"),
        ("abort", "failover", "fork"),
    ],
)
def test_the_help_of_a_destructive_decision_states_each_consequence(command, situation, consequence, capsys):
    [paragraph] = [text for text in help_paragraphs(capsys, "recovery", command) if situation in text]
    assert consequence in paragraph
