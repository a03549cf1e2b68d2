"""Generates the reference page of `kubectl ccf` from the plugin's own help and examples.

Run: python -m hack.cli_reference docs/reference/cli.md
"""

import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import typer

from ccf_operator.cli.app import GROUPS, app
from ccf_operator.cli.errors import MEANINGS
from ccf_operator.cli.examples import example_text

Entry = tuple[str, str]
"""The syntax and the meaning of an option."""

_REQUIRED = "**Required.**"
_INTRODUCTION = """\
# kubectl ccf

This page is generated from the plugin's help. To update it, run `make docs`.

`kubectl ccf` is a kubectl plugin. To [install it](../get-started/install-the-plugin.md), run `pip install ./plugin`
in a clone of this repository. `kubectl ccf --version` shows its version. `make release` builds the plugin as a single
file that needs only Python, and writes a manifest for `kubectl krew install`.

- **Cluster access.** The plugin runs kubectl with your kubeconfig. Every command accepts `--kubeconfig`, `--context`
  and `--namespace` (`-n`). Put these flags after `ccf`, because kubectl does not pass earlier flags to a plugin.
- **Without cluster access.** The member commands accept `--url` instead of the network's name, and then never run
  kubectl. See [Member tasks](../operate/member-tasks.md#work-without-cluster-access).
- **Node access.** The plugin connects to the pod IP if it is reachable. Otherwise, it uses `kubectl port-forward`.
- **Shell completion.** If you have set up `kubectl completion` for bash, zsh or fish, it also completes `kubectl ccf`.
  To complete the `kubectl-ccf` program itself, run `kubectl-ccf --install-completion`.
- **Member keys.** Your signing key never leaves your computer. With `prepare` and `finish`, the plugin does not read it
  at all. You can set `CCF_MEMBER_CERT`, `CCF_MEMBER_KEY`, `CCF_MEMBER_ENC_KEY` and `CCF_KNOWN_SERVICE` instead of
  `--cert`, `--key`, `--enc-key` and `--known-service`.
- **Safety checks.** Before you sign, the node must prove its identity and run the service that the operator selected.
  A recovered service must name the expected previous service, and must not contradict
  [your record](../operate/member-tasks.md#your-record-of-the-service). With `--known-service FILE`, the plugin also
  checks the service against your own copy of its certificate, so you do not have to trust the cluster or the operator.
- **Attestation.** With `--policy FILE` or `CCF_ATTESTATION_POLICY`, the plugin also
  [verifies the attestation of the nodes](../operate/verify-attestation.md).
"""


def page() -> str:
    """Return the page as Markdown."""
    root: Any = typer.main.get_command(app)
    shared = _shared_options(root)
    sections = [_INTRODUCTION]
    for heading, group in GROUPS.items():
        summaries = [f"| [`{name}`](#kubectl-ccf-{name}) | {command.summary} |" for name, command in group.items()]
        sections += [f"## {heading}\n", _table("Command", "Purpose", summaries)]
        for name in group:
            sections += _sections(root.commands[name], name, shared)
    sections.append("## Shared options\n\nEach command lists the shared options that it accepts.\n")
    sections += [f"### {heading}\n\n`{syntax}`: {meaning}\n" for (syntax, meaning), heading in shared.items()]
    codes = [f"| {int(code)} | {meaning} |" for code, meaning in MEANINGS.items()]
    return "\n".join([*sections, "## Exit codes\n", _table("Code", "Meaning", codes)])


def _options(command: Any) -> Iterator[tuple[str, Entry]]:
    """Yield the long flag and the entry of each option of a command, or of its subcommands."""
    if hasattr(command, "commands"):
        for subcommand in command.commands.values():
            if not subcommand.hidden:
                yield from _options(subcommand)
        return
    for option in command.params:
        if option.param_type_name == "option" and "--help" not in option.opts and option.name not in _CLUSTER:
            yield max(option.opts, key=len), (option.get_help_record(typer.Context(command))[0], _meaning(option))


def _shared_options(root: Any) -> dict[Entry, str]:
    """Return a heading for each option that several commands have. Further meanings of a flag get a number."""
    headings = {}
    meanings: Counter[str] = Counter()
    for (flag, entry), uses in sorted(Counter(_options(root)).items()):
        if uses > 1:
            meanings[flag] += 1
            headings[entry] = flag if meanings[flag] == 1 else f"{flag} ({meanings[flag]})"
    return headings


def _link(flag: str, entry: Entry, heading: str) -> str:
    anchor = heading.replace(" (", "-").removesuffix(")")
    return f"[`{flag}`](#{anchor})" + (" (required)" if entry[1].endswith(_REQUIRED) else "")


def _sections(command: Any, path: str, shared: dict[Entry, str]) -> Iterator[str]:
    """Yield the Markdown blocks for a command and its subcommands."""
    yield f"{'####' if ' ' in path else '###'} kubectl ccf {path}\n\n{_prose(command.help)}\n"
    if hasattr(command, "commands"):
        yield _examples(path)
        for name, subcommand in command.commands.items():
            if not subcommand.hidden:
                yield from _sections(subcommand, f"{path} {name}", shared)
        return
    arguments = [one for one in command.params if one.param_type_name == "argument"]
    options = list(_options(command))
    yield f"Usage: `{' '.join(['kubectl ccf', path, *map(_metavar, arguments), '[OPTIONS]'])}`\n"
    rows = [_row(_metavar(one), one.help.removesuffix(_IN_INTRODUCTION)) for one in arguments]
    rows += [_row(*entry) for _, entry in options if entry not in shared]
    if rows:
        yield _table("Argument or option", "Description", rows)
    if links := [_link(flag, entry, shared[entry]) for flag, entry in options if entry in shared]:
        yield f"Shared options: {', '.join(links)}\n"
    yield _examples(path)


def _examples(path: str) -> str:
    return f"```sh\n{example_text(path)}\n```\n"


def _table(first: str, second: str, rows: list[str]) -> str:
    return "\n".join([f"| {first} | {second} |", "|---|---|", *rows, ""])


_CLUSTER = ("namespace", "context", "kubeconfig")
_IN_INTRODUCTION = " You can omit it with --url."


def _metavar(parameter: Any) -> str:
    name = str(parameter.metavar or parameter.name.upper())
    return name if parameter.required else f"[{name}]"


def _row(syntax: str, meaning: str) -> str:
    escaped = syntax.replace("|", "\\|")
    return f"| `{escaped}` | {meaning} |"


def _meaning(option: Any) -> str:
    return f"{option.help} {_REQUIRED}" if option.required else str(option.help)


def _prose(text: str | None) -> str:
    return "\n\n".join(" ".join(paragraph.split()) for paragraph in (text or "").split("\n\n"))


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(page())
