"""kubectl ccf certificates: which certificates run out when, and who renews them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

from rich.text import Text

from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import load
from ccf_operator.cli.options import Format, NetworkName, Output, on_cluster
from ccf_operator.cli.output import Rows, say, titled, write
from ccf_operator.cli.terminal import console
from ccf_operator.domain.governance.certificates import operator_renews, renewal_provisos
from ccf_operator.domain.presentation.conditions import ConditionType
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.identity import BadCertificate, expires_at


@dataclass(frozen=True)
class CertificateEnd:
    """When the certificate of the service or of a node runs out."""

    of: str
    at: datetime

    def document(self) -> dict[str, str]:
        """The same for programs."""
        return {"of": self.of, "expiresAt": f"{self.at:%Y-%m-%dT%H:%M:%SZ}"}


@on_cluster
async def certificates(kubectl: Kubectl, name: NetworkName, output: Output = Format.TEXT) -> None:
    """Show when certificates run out, and who renews them."""
    status = (await load(kubectl, name)).status
    found = list(certificate_ends(status))
    if not found:
        why = "no certificate of the network is known yet"
        raise Failure(Exit.NOT_NOW, why, f"{plugin_command('status', name)} says where the network is")
    if output is not Format.TEXT:
        write([one.document() for one in found], output)
        return
    now = datetime.now(UTC)
    rows = Rows("certificate", "runs out", "days left", network=name)
    for one in found:
        days = (one.at - now).days
        rows.add(one.of, f"{one.at:%Y-%m-%d %H:%M} UTC", Text(str(days), style="bad" if one.at <= now else ""))
    say(console(), titled("Certificates", rows, _who_renews(status, name)))


def certificate_ends(status: NetworkStatus) -> Iterator[CertificateEnd]:
    """That of the service first, then those of the nodes that have not ended."""
    with suppress(BadCertificate):
        yield CertificateEnd("service", expires_at(status.service.certificate or ""))
    for record in status.nodes:
        if record.ended is None and record.certificate_expires_at is not None:
            yield CertificateEnd(record.name, record.certificate_expires_at)


def _who_renews(status: NetworkStatus, name: str) -> Text:
    if operator_renews(status):
        words = "the operator proposes to renew them after two thirds of their life"
        return Text(words + renewal_provisos(status), style="dim")
    expiring = next((one for one in status.conditions if one.type == ConditionType.CERTIFICATES_EXPIRING), None)
    due = expiring is not None and expiring.status == "True"
    words = f"members renew them, each with: {plugin_command('renew', name)}"
    return Text(f"now {words}" if due else words, style="ask" if due else "dim")
