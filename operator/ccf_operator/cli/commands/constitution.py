"""Implements `constitution check`, which tests that a constitution supports what the operator and members need."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path
from typing import Annotated

import typer
from rich.console import RenderableType
from rich.text import Text

from ccf_operator.ccf.response_parsing import parse_version
from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.arguments import completion_words
from ccf_operator.cli.arguments.options import Output, Url, checked_url, on_cluster
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import read_constitution_file, script_files
from ccf_operator.cli.arguments.version_option import supported_version
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.network import load
from ccf_operator.cli.connections.url_access import open_url_session
from ccf_operator.cli.constitution.sample_service import make_sample
from ccf_operator.cli.constitution.trial import Finding, Verdict, try_constitution
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import Rows, marked, print_sections, titled, write
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.constitution import engine
from ccf_operator.model.plurals import counted

constitution = typer.Typer(no_args_is_help=True, help="Test a constitution before you use it.")

Files = Annotated[
    list[Path],
    typer.Argument(
        metavar="FILE", help="Constitution files in the order in which the service loads them, or a directory."
    ),
]
Wanted = Annotated[str | None, typer.Option("--ccf-version", metavar="VERSION", help="CCF version to test against.")]
Running = Annotated[
    str | None,
    typer.Option(
        "--network",
        metavar="NETWORK",
        help="Test against the CCF version of this network. --ccf-version takes precedence.",
        autocompletion=completion_words.networks,
    ),
]
OperatorData = Annotated[
    str | None,
    typer.Option(metavar="JSON", help="Data of the operator member. By default, is_operator and isOperator are true."),
]

_MARKS = {Verdict.WORKS: Text("✓", "good"), Verdict.DOUBTFUL: Text("!", "warn"), Verdict.FAILS: Text("✗", "bad")}


@constitution.command("check")
@on_cluster
async def check(
    kubectl: Kubectl,
    files: Files,
    ccf_version: Wanted = None,
    network: Running = None,
    url: Url = None,
    operator_data: OperatorData = None,
    output: Output = Format.TEXT,
) -> None:
    """Report the actions that would fail with a constitution.

    The command runs the constitution locally against a sample service. It tests each action that the operator and the
    member commands propose, and the actions that must be refused during a recovery. It also tests whether a proposal
    can issue recovery shares after a rekey, which makes the service unrecoverable.

    A '!' marks a result that may be intentional or an action that cannot be tested. It does not count as a failure.
    Without --ccf-version, --network or --url, the command uses the newest CCF version that the plugin knows.
    """
    source = "\n".join(read_constitution_file(file) for file in script_files(files))
    if url is not None:
        url = checked_url(url, [*kubectl.flags, *(["--network"] if network is not None else [])])
    if not engine.IS_INSTALLED:
        why = f"The plugin skipped all checks of the constitution. {engine.MISSING}"
        raise Failure(Exit.NOT_FOUND, why, engine.INSTALL)
    version = await _version(kubectl, ccf_version, network, url)
    findings = try_constitution(source, version, make_sample(_member_data(operator_data)))
    failing = sum(one.verdict is Verdict.FAILS for one in findings)
    if output is Format.TEXT:
        print_sections(console(), titled(f"Results for CCF {version}", *_sections(findings)))
    else:
        write({"ccfVersion": str(version), "fails": failing, "findings": [_document(one) for one in findings]}, output)
    if failing:
        raise Failure(
            Exit.USAGE,
            f"The constitution failed {counted(failing, 'check')}.",
            "Fix the constitution and check it again before you propose it or start a service with it.",
        )


def _member_data(text: str | None) -> dict[str, object] | None:
    if text is None:
        return None
    with suppress(ValueError, RecursionError):
        if isinstance(data := json.loads(text), dict):
            return data
    raise Failure(Exit.USAGE, "--operator-data is not a JSON object.", 'Use a value such as {"role": "operator"}.')


async def _version(kubectl: Kubectl, wanted: str | None, network: str | None, url: str | None) -> CCFVersion:
    """Return the CCF version to test against. If a network runs several versions, return the newest."""
    if wanted is not None:
        return supported_version(wanted)
    if url is not None:
        async with open_url_session(Target(kubectl, None, url)) as session:
            text = await session.read("/node/version", parse_version)
        try:
            return CCFVersion.parse(text)
        except ValueError as error:
            raise Failure(Exit.REFUSED, str(error), "Specify the version with --ccf-version.") from error
    if network is None:
        return NEWEST
    reported = [
        node.ccf_version for node in (await load(kubectl, network)).status.nodes if node.ccf_version is not None
    ]
    if not reported:
        raise Failure(
            Exit.NOT_NOW,
            f"No node of network {network} has reported its CCF version yet.",
            "Specify the version with --ccf-version.",
        )
    return max(map(CCFVersion.parse, reported))


def _sections(findings: list[Finding]) -> list[RenderableType]:
    """Render the findings about the entire constitution, followed by a table for each service state."""
    tables: dict[str, Rows] = {}
    for one in findings:
        if one.action is not None and one.situation is not None:
            rows = tables.setdefault(one.situation[0].upper() + one.situation[1:], Rows("", "action", "result"))
            rows.add(_MARKS[one.verdict], one.action, _explained(one))
    general = [
        marked(str(_MARKS[one.verdict]), _explained(one), str(_MARKS[one.verdict].style))
        for one in findings
        if one.action is None
    ]
    return [*general, *(titled(situation, rows) for situation, rows in tables.items())]


def _explained(finding: Finding) -> str:
    return f"{finding.why} Fix: {finding.fix}" if finding.fix else finding.why


def _document(finding: Finding) -> dict[str, str | None]:
    return {
        "action": finding.action,
        "proposedBy": finding.proposer,
        "service": finding.situation,
        "verdict": finding.verdict,
        "reason": finding.why,
        "fix": finding.fix,
    }
