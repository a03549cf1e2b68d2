"""Implements the `check` command, which reports whether a recovery would work in a cluster."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import RenderableType
from rich.text import Text

from ccf_operator.cli.arguments import completion_words
from ccf_operator.cli.arguments.manifest_file import manifest_name, read_manifests
from ccf_operator.cli.arguments.options import Connectivity, Output, on_cluster
from ccf_operator.cli.cluster.connectivity import Route
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.display.cluster_flags import selecting, with_flags_in_text
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import Commands, marked, write
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.checklist import Checklist, Section
from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.cli.preflight.grouping import grouped
from ccf_operator.cli.preflight.manifest import Manifest, parse_manifest
from ccf_operator.cli.preflight.reads import Cluster, current_namespace
from ccf_operator.cli.preflight.reported import STATUS
from ccf_operator.model.plurals import counted

Name = Annotated[
    str | None,
    typer.Argument(
        metavar="NETWORK",
        help="Name of the CCFNetwork. The default is every network in the manifest or in the namespace.",
        autocompletion=completion_words.networks,
    ),
]
File = Annotated[
    list[Path] | None,
    typer.Option(
        *("--filename", "-f"),
        metavar="FILE",
        help="Manifest to check before you apply it. It can include the network's ConfigMaps and backup schedules. "
        "Specify - to read the standard input. You can repeat this option.",
    ),
]
AsOperator = Annotated[
    bool,
    typer.Option(
        "--as-operator",
        help="Impersonate the operator's ServiceAccount in the dry runs of its requests. This also checks its "
        "permissions, and policies that depend on the user.",
    ),
]
OperatorImage = Annotated[
    str | None,
    typer.Option(
        "--operator-image", metavar="IMAGE", help="The operator's image. The default is that of the running operator."
    ),
]
Verbose = Annotated[bool, typer.Option("--verbose", help="Also list the checks that pass.")]

_MOST_URGENT_FIRST = (Result.FAILURE, Result.WARNING, Result.SKIPPED, Result.PASS)
_STYLES = {Result.PASS: "good", Result.WARNING: "warn", Result.FAILURE: "bad", Result.SKIPPED: "dim"}
_WIDTH = max(map(len, Result))


@on_cluster
async def check(
    kubectl: Kubectl,
    name: Name = None,
    filename: File = None,
    as_operator: AsOperator = False,
    operator_image: OperatorImage = None,
    verbose: Verbose = False,
    output: Output = Format.TEXT,
    connectivity: Connectivity = Route.AUTO,
) -> None:
    """Check whether a recovery would work in this cluster.

    The command checks the operator, the CRDs, admission policies, quotas, zones, storage, the members and the backups.
    It also lists what the operator reports, the risks that the spec accepts, and settings without an effect. It uses
    reads and server-side dry runs, and changes nothing. A check for which you lack a permission is skipped. The exit
    code is 10 if a check fails.
    """
    objects = read_manifests(filename or ())
    namespace, manifest = await current_namespace(kubectl), Manifest()
    if filename:
        manifest = parse_manifest(objects, manifest_name(filename), namespace, enforced=kubectl.namespace is not None)
        if not (any(raw["metadata"]["name"] == name for raw in manifest.networks) if name else manifest.resources()):
            raise _missing_network(manifest, manifest_name(filename), name)
    checklist = Checklist(Cluster(kubectl), manifest, datetime.now(UTC), operator_image, as_operator, connectivity)
    sections = []
    for section in await checklist.run(namespace, name, manifest.resources()):  # They can name another namespace.
        with selecting((kubectl if section.namespace == namespace else kubectl.within(section.namespace)).flags):
            sections.append(replace(section, findings=[_with_flags(one) for one in section.findings]))
    if output is Format.TEXT:
        for line in report(sections, verbose=verbose):
            console().print(line, crop=False)
    else:
        write(document(sections), output)
    if failures := _counts(sections)[Result.FAILURE]:
        fix = "Apply the fix of each failure, and run the check again."
        raise Failure(Exit.CHECK_FAILED, f"{counted(failures, 'check')} failed.", fix)


def _with_flags(found: Finding) -> Finding:
    return replace(found, message=with_flags_in_text(found.message), fix=found.fix and with_flags_in_text(found.fix))


def _missing_network(manifest: Manifest, file: str, name: str | None) -> Failure:
    """Return the error for a manifest that lacks the network. It lists what the manifest has, to reveal a typo."""
    fix = "provide the manifest of the network, or omit --filename."
    if networks := sorted({one["metadata"]["name"] for one in manifest.networks}):
        why = f"{file} contains no CCFNetwork named {name!r}. It contains these networks: {', '.join(networks)}."
        return Failure(Exit.USAGE, why, f"Correct the name, {fix}")
    if kinds := sorted({one["kind"] for one in manifest.objects}):
        why = f"{file} contains no CCFNetwork. It contains these kinds: {', '.join(map(repr, kinds))}."
        return Failure(Exit.USAGE, why, f"Correct the spelling of the kind, {fix}")
    return Failure(Exit.USAGE, f"{file} contains no objects.", fix.capitalize())


def document(sections: Sequence[Section]) -> dict[str, Any]:
    """Return the findings for JSON or YAML output."""
    counts = _counts(sections)
    return {
        "summary": {result.value: counts[result] for result in Result},
        "findings": [
            {
                "namespace": section.namespace,
                "network": section.network,
                "id": one.id,
                "result": one.result.value,
                "message": one.message,
                "fix": one.fix,
            }
            for section in sections
            for one in section.findings
        ],
    }


def report(sections: Sequence[Section], *, verbose: bool) -> Iterator[RenderableType]:
    """Yield the lines of the text output, with the most urgent section and finding first."""
    for section in sorted(sections, key=lambda one: min(map(_rank, one.findings))):
        title = f"Network {section.network}" if section.network is not None else "Installation"
        yield Text(f"{title} (namespace {section.namespace})", style="title")
        shown = [one for one in section.findings if verbose or one.result is not Result.PASS]
        for group in grouped(sorted(shown, key=_rank)):
            for label, message in group.lines:
                first, *rest = paragraphs(f"{label}: {message}", shortens_ids=False)
                assert isinstance(first, Text)
                first.stylize("head", 0, len(label))
                yield marked(group.result.value.ljust(_WIDTH), first, _STYLES[group.result])
                yield from _indented(rest)
            if group.fix is not None:
                yield from _indented(paragraphs(f"Fix: {group.fix}", shortens_ids=False))
        if passes := len(section.findings) - len(shown):
            yield marked(Result.PASS.ljust(_WIDTH), f"{counted(passes, 'check')} passed.", _STYLES[Result.PASS])
        yield Text()
    counts = _counts(sections)
    yield Text(", ".join(f"{result.value}: {counts[result]}" for result in Result))
    if counts[Result.PASS] and not verbose:
        yield Text("To list the checks that passed, add --verbose.", style="dim")


def _rank(found: Finding) -> int:
    """Return the position in the text output. The operator's next step is only a warning, but it comes first."""
    return -1 if found.id == STATUS else _MOST_URGENT_FIRST.index(found.result)


def _indented(parts: Sequence[Text | Commands]) -> Iterator[RenderableType]:
    for part in parts:
        if isinstance(part, Commands):
            yield Commands(tuple((f"    {command}", note) for command, note in part.commands))
        else:
            yield marked(" " * _WIDTH, part)


def _counts(sections: Sequence[Section]) -> Counter[Result]:
    return Counter(one.result for section in sections for one in section.findings)
