"""kubectl ccf constitution: whether the operator and the members can do their part with it."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import RenderableType
from rich.text import Text

from ccf_operator.ccf.versions.releases import NEWEST, support
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli import completion_words
from ccf_operator.cli.constitution.sample_service import make_sample
from ccf_operator.cli.constitution.trial import Finding, Verdict, try_constitution
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import load
from ccf_operator.cli.options import Format, Output, on_cluster
from ccf_operator.cli.output import Rows, marked, say, titled, write
from ccf_operator.cli.terminal import console
from ccf_operator.cli.user_files import read_text
from ccf_operator.model import limits
from ccf_operator.model.plurals import counted

constitution = typer.Typer(no_args_is_help=True, help="Try a constitution before it is used.")

Files = Annotated[
    list[Path], typer.Argument(metavar="FILE", help="Its files, in the order in which the service gets them.")
]
Wanted = Annotated[
    str | None, typer.Option("--ccf-version", metavar="VERSION", help="The version of CCF that is to run it.")
]
Running = Annotated[
    str | None,
    typer.Option(
        "--network",
        metavar="NETWORK",
        help="The CCFNetwork whose version of CCF is meant, where --ccf-version does not say.",
        autocompletion=completion_words.networks,
    ),
]

_MARKS = {Verdict.WORKS: Text("✓", "good"), Verdict.DOUBTFUL: Text("!", "warn"), Verdict.FAILS: Text("✗", "bad")}


@constitution.command("check")
@on_cluster
async def check(
    kubectl: Kubectl, files: Files, ccf_version: Wanted = None, network: Running = None, output: Output = Format.TEXT
) -> None:
    """Say what would fail with a constitution.

    Runs it here, on a sample service, with each action that the operator and the members' commands propose, and with
    those that it must refuse while a service is being recovered. What may be meant so, or cannot be tried, is marked
    with '!' and is no failure. Without --ccf-version and --network it is tried for the newest version that is known."""
    source = "\n".join(read_text(file, "the constitution", limits.PROPOSAL) for file in files)
    version = await _version(kubectl, ccf_version, network)
    findings = try_constitution(source, version, make_sample())
    failing = sum(one.verdict is Verdict.FAILS for one in findings)
    if output is Format.TEXT:
        say(console(), titled(f"With CCF {version}", *_sections(findings)))
    else:
        write({"ccfVersion": str(version), "fails": failing, "findings": [_document(one) for one in findings]}, output)
    if failing:
        raise Failure(
            Exit.USAGE,
            f"the constitution has {counted(failing, 'fault')}",
            "mend it, and check it again before it is proposed or a service starts with it",
        )


async def _version(kubectl: Kubectl, wanted: str | None, network: str | None) -> CCFVersion:
    """The version that is meant; of a network whose nodes have several, the newest."""
    if wanted is not None:
        try:
            version = CCFVersion.parse(wanted)
        except ValueError as error:
            raise Failure(Exit.USAGE, str(error), f"give it with three numbers: --ccf-version {NEWEST}") from error
        if not support(version).runs:
            raise Failure(Exit.USAGE, f"CCF {version} is not known", f"the newest that is known: {NEWEST}")
        return version
    if network is None:
        return NEWEST
    said = [node.ccf_version for node in (await load(kubectl, network)).status.nodes if node.ccf_version is not None]
    if not said:
        raise Failure(Exit.NOT_NOW, f"no node of {network} has told its version yet", "give it with --ccf-version")
    return max(map(CCFVersion.parse, said))


def _sections(findings: list[Finding]) -> list[RenderableType]:
    """What is wrong with all of it, and a table for each situation of the service."""
    tables: dict[str, Rows] = {}
    for one in findings:
        if one.action is not None and one.situation is not None:
            rows = tables.setdefault(one.situation[0].upper() + one.situation[1:], Rows("", "action", "result"))
            rows.add(_MARKS[one.verdict], one.action, one.why)
    general = [marked(str(_MARKS[one.verdict]), one.why, "bad") for one in findings if one.action is None]
    return [*general, *(titled(situation, rows) for situation, rows in tables.items())]


def _document(finding: Finding) -> dict[str, str | None]:
    return {
        "action": finding.action,
        "proposedBy": finding.proposer,
        "service": finding.situation,
        "verdict": finding.verdict,
        "reason": finding.why,
    }
