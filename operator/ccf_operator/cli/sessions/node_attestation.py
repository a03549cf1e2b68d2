"""Collects the attestation evidence of a service's nodes, and verifies it.

The table of nodes is read through the session, whose connections are all pinned to one node's key. The table can
therefore be trusted if that node passes. A report can come from any source, because it names its node's key.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

from cryptography import x509

from ccf_operator.attestation.endorsements import download_addresses, find_endorsements, load_certificates
from ccf_operator.attestation.evidence import Evidence, QuoteFormat
from ccf_operator.attestation.policy import Policy, parse_policy
from ccf_operator.attestation.report import BadEvidence, parse_report
from ccf_operator.attestation.responses import parse_node_evidence, parse_quotes
from ccf_operator.attestation.verifier import Check, Outcome, Result, Verdict, verify
from ccf_operator.ccf.attestation_log import logged_quote
from ccf_operator.ccf.response_parsing import parse_nodes
from ccf_operator.ccf.states import NodeStatus
from ccf_operator.cli.arguments.options import AttestationOptions
from ccf_operator.cli.arguments.user_files import check_total_size, name_of, read_bytes, read_text, refusing_bad_input
from ccf_operator.cli.sessions.access import NoLog
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput


@dataclass(frozen=True)
class AttestedNode:
    """Holds the verdict on one node. `format` is None if the node's evidence is unavailable, which is a failure."""

    node_id: str
    name: str | None
    status: str | None
    is_connected: bool
    format: str | None
    verdict: Verdict

    @property
    def label(self) -> str:
        """Return the node's name and the start of its ID."""
        return f"{self.name} ({self.node_id[:8]}…)" if self.name else f"{self.node_id[:8]}…"


class _Unavailable(Exception):
    """A node's evidence cannot be obtained. The message says why."""


@dataclass(frozen=True)
class Attester:
    """Verifies nodes against a member's policy.

    `certificates` are additional endorsements, and `reports` come from the logs of pending nodes. Neither is trusted.
    """

    policy: Policy | None
    certificates: tuple[x509.Certificate, ...] = ()
    reports: tuple[bytes, ...] = ()

    @classmethod
    def load(cls, options: AttestationOptions) -> Attester:
        """Read the files that the options name. Raises Failure if one is invalid."""
        policy, certificates, reports = None, [], []
        check_total_size(options.endorsements or (), limits.KEY_FILE, "the endorsements")
        with refusing_bad_input():
            if (file := options.policy) is not None:
                policy = parse_policy(read_bytes(file, "the policy", limits.ATTESTATION_POLICY), name_of(file))
            for file in options.endorsements or ():
                certificates += load_certificates(read_bytes(file, "the endorsements"), name_of(file))
            for file in options.node_logs or ():
                if (report := _report_in(read_text(file, "the node's log", limits.SIGNING_FILE))) is None:
                    fix = "Provide the start of the node's log. CCF logs the report at level Info."
                    raise BadInput(f"{name_of(file)} contains no SEV-SNP report", fix)
                reports.append(report)
        return cls(policy, tuple(certificates), tuple(reports))

    async def attest(
        self, session: Session, *, trusted: bool = False, pending: bool = False, also: Collection[str] = ()
    ) -> list[AttestedNode]:
        """Verify the session's node, optionally all trusted or pending nodes, and the nodes whose IDs are in `also`.

        Raises Failure if the session's node does not respond.
        """
        connected = session.node_id
        statuses = {row.node_id: row.status for row in await session.read("/node/network/nodes", parse_nodes)}
        quotes = await session.read("/node/quotes", parse_quotes)
        statuses |= dict.fromkeys(quotes.keys() - statuses.keys(), NodeStatus.TRUSTED)
        wanted = [connected, *also]
        if trusted:  # a node in an unknown state could hold the ledger secrets too
            wanted += [node for node, it in statuses.items() if it not in (NodeStatus.PENDING, NodeStatus.RETIRED)]
            wanted += quotes
        if pending:
            wanted += [node for node, status in statuses.items() if status == NodeStatus.PENDING]
        found = []
        for node in dict.fromkeys(wanted):
            name, status = session.access.node_names.get(node), statuses.get(node)
            try:
                if node in quotes:
                    evidence = quotes[node]
                elif status == NodeStatus.PENDING:
                    evidence = await self._pending_evidence(session, node, quotes.values())
                else:
                    raise _Unavailable("The service has no report for this node.")
                form, verdict = evidence.format, verify(evidence, node, self.policy, datetime.now(UTC))
            except _Unavailable as error:
                form, verdict = None, Verdict((Result(Check.EVIDENCE, Outcome.FAILED, str(error)),))
            found.append(AttestedNode(node, name, status, node == connected, form, verdict))
        return found

    async def _pending_evidence(self, session: Session, node: str, others: Iterable[Evidence]) -> Evidence:
        """Return a pending node's evidence. On SEV-SNP, CCF serves neither its report nor AMD's certificates."""
        if (served := await session.read(f"/gov/service/nodes/{node}", parse_node_evidence)).report:
            return served
        raw = await self._logged_report(session, node)
        try:
            report = parse_report(raw)
        except BadEvidence:
            return Evidence(QuoteFormat.SNP, raw)  # the verifier reports the problem
        certificates = list(self.certificates)
        for other in others:
            with suppress(BadInput):
                certificates += load_certificates(other.endorsements, "the endorsements")
        if (endorsements := find_endorsements(report, certificates)) is None:
            raise _Unavailable(
                "CCF does not serve the certificates of a pending node, and no trusted node has the same ones. "
                f"Download these files, and pass each with --endorsements: {' '.join(download_addresses(report))}"
            )
        return Evidence(QuoteFormat.SNP, raw, endorsements, served.uvm_endorsement)

    async def _logged_report(self, session: Session, node: str) -> bytes:
        for raw in self.reports:
            with suppress(BadEvidence):
                if parse_report(raw).report_data[:32].hex() == node:
                    return raw
        problem = "CCF does not serve the report of a pending node"
        try:
            report = _report_in(await session.access.node_log(node))
        except NoLog as error:
            raise _Unavailable(f"{problem}, and {error}") from error
        if report is None:
            raise _Unavailable(f"{problem}, and the node's log has no SEV-SNP report. CCF logs it at level Info.")
        return report


def _report_in(log: str) -> bytes | None:
    logged = logged_quote(log)
    return logged[1] if logged is not None and logged[0] == QuoteFormat.SNP else None
