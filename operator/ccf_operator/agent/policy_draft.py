"""Implements `draft-policy`, which prints a starting policy from the nodes of an open service.

The join policy is not a source, because it can admit code that no node runs.
"""

import asyncio
import sys
from argparse import Namespace
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from textwrap import indent
from typing import Any

import yaml

from ccf_operator.agent import configuration, member_requests
from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.attestation.evidence import Evidence, QuoteFormat
from ccf_operator.attestation.report import BadEvidence, parse_report
from ccf_operator.attestation.utility_vm import endorsed_vm
from ccf_operator.ccf.states import ServiceState
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member import node_checks, reading
from ccf_operator.member.connection import connect
from ccf_operator.member.errors import AccessError, Incomplete, Untrusted
from ccf_operator.member.findings import Result
from ccf_operator.model.text import printable_line

_SETTINGS = """\
# Review each value that was taken on trust. Then rehearse a recovery, and change the mode to Act.
mode: Observe
# If recoveries stay within one cluster, 5s shortens each outage. The agent then no longer catches a mistaken recovery
# whose old service returns within two minutes. Keep 2m with a standby, and for a rebuilt or restored cluster.
oldServiceDownFor: 2m
# The agent refuses a recovered service that appears this long after it last witnessed the old one.
maxBlindTime: 30m
# Add the addresses that clients use, so that the agent notices if the old service still responds there.
otherUrls: []
attestation:
"""
_REVIEW = {
    "acceptVirtual": "everything. Virtual reports prove nothing, and the administrator can obtain your share.",
    "hostData": "the code that the nodes run. Compare it with your own build.",
    "utilityVms": "the issuer, which can be anyone, its feed and the version. Compare them with your provider's.",
    "measurements": "VM images without a valid endorsement. Compare them with your provider's.",
    "minimumTcb": "the oldest firmware in use. Check AMD's bulletins. Add other processors that a recovery may use.",
}


def print_draft(options: Namespace) -> int:
    """Print the policy, or only an error. Raises BadInput."""
    key = None
    if (file := options.service_cert) is not None:
        key = member_requests.read_identity(configuration.read(file, "--service-cert"), str(file)).key
    try:
        text = asyncio.run(_read_service(options.url, key))
    except AccessError as error:
        print(f"Error: Cannot draft a policy: {printable_line(str(error), 1000).removesuffix('.')}.", file=sys.stderr)
        return 1
    print(text, end="", flush=True)
    return 0


async def _read_service(url: str, known_key: str | None) -> str:
    async with connect(url) as connection:
        key = connection.summary.identity.key
        if known_key not in (None, key):
            raise Untrusted(f"the service has the key {key}, but --service-cert has the key {known_key}")
        if connection.summary.status != ServiceState.OPEN:
            raise Incomplete("the service is not open. Run this command after the members open it")
        policy = draft(await reading.read_nodes(connection), connection.node_id, datetime.now(UTC))
    source = "It matches --service-cert." if known_key else "Taken on trust: this key. Compare it with other members."
    return f"# Drafted from {connection.url}, whose service has the key\n# {key}\n# {source}\n\n{policy}"


def draft(nodes: Mapping[str, Evidence | None], connected: str, now: datetime) -> str:
    """Return a policy that accepts these nodes. Raises Untrusted if no policy could."""
    for finding in node_checks.check_nodes(nodes, connected, None, now):
        if finding.result is Result.FAILED:
            raise Untrusted(finding.message)
    text = _SETTINGS
    for name, value in _attestation(filter(None, nodes.values())).items():
        if value:
            text += indent(f"# Taken on trust: {_REVIEW[name]}\n{yaml.safe_dump({name: value}, sort_keys=False)}", "  ")
    try:
        parse_agent_policy(text.encode(), "the draft")
    except BadInput as error:
        raise Untrusted(error.problem) from None
    return text


def _attestation(nodes: Iterable[Evidence]) -> dict[str, Any]:
    host_data, measurements = set(), set()
    vms: dict[tuple[str, str], int] = {}
    tcbs: dict[str, dict[str, int]] = {}
    for node in nodes:
        if node.format == QuoteFormat.VIRTUAL:
            host_data.add(limits.load_json(node.report)["host_data"])
            continue
        report = parse_report(node.report)
        host_data.add(report.host_data.hex())
        lowest = tcbs.get(report.product, report.tcb)
        tcbs[report.product.value] = {part: min(version, lowest[part]) for part, version in report.tcb.items()}
        try:
            vm = endorsed_vm(node.uvm_endorsement, report.measurement)
            vms[vm.issuer, vm.feed] = min(vm.version, vms.get((vm.issuer, vm.feed), vm.version))
        except BadEvidence:
            measurements.add(report.measurement.hex())
    return {
        "acceptVirtual": not tcbs,
        "hostData": sorted(host_data),
        "utilityVms": [{"issuer": did, "feed": feed, "minimumVersion": vms[did, feed]} for did, feed in sorted(vms)],
        "measurements": sorted(measurements),
        "minimumTcb": dict(sorted(tcbs.items())),
    }
