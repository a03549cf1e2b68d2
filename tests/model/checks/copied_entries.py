"""Checks the entries that a joiner of a recovery copies from its own volume (rule 11)."""

from ccf_operator.api.node_status import Command
from ccf_operator.domain.recovery.joiner_ledgers import recovered_ledger
from ccf_operator.stage import reuse
from model.ccf_model import last_tx_id, read_lineage, service_of, signed_part
from model.kubernetes_model import Violation


def check_copied_entries(history) -> None:
    """What `stage` would copy for any joiner is the beginning of the winner's ledger."""
    attempt = history.status.attempt
    winner = history.ccf.processes.get(attempt.winner.node) if attempt and attempt.winner else None
    if winner is None:
        return
    for joiner in history.status.live_nodes():
        claim, recovered = history.cluster.claims.get(joiner.volume), recovered_ledger(history.status, joiner)
        if joiner.command is not Command.JOIN or recovered is None or claim is None:
            continue
        generations = (claim.generations[number] for number in recovered.lineage if number in claim.generations)
        own = signed_part(read_lineage(generations) or [])
        copied = reuse.last_shared_signature(
            service=service_of(own), signed=last_tx_id(own), planned_service=recovered.service, until=recovered.until
        )
        if own[:copied] != winner.log[:copied]:
            raise Violation(f"{joiner.name} copies entries of a branch that was not chosen")
