"""Certificates expire while a recovery waits for the members."""

import json
import re
import time
from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.ccf.governance.actions import (
    certificate_time,
    set_all_nodes_certificate_validity,
    set_service_certificate_validity,
)
from e2e.harness.consortium import retry
from e2e.harness.network import Network

NewNetwork = Callable[..., Network]
DAY = 86400


@pytest.mark.extended
def test_certificates_that_expire_during_a_recovery_are_reported_and_renewed(network: NewNetwork) -> None:
    """The test cannot change the clock, so the members issue certificates that expired two days ago."""
    bank = network().open_with_writer()
    bank.kill(*bank.trusted()[:2])
    awaiting = bank.wait_for_phase("AwaitingMembers")
    winner = awaiting["attempt"]["winner"]
    interface = bank.interface(winner["node"], winner["serviceCertificate"]).ignoring_expiry()
    since = certificate_time(time.time() - 3 * DAY)
    ended = [
        set_service_certificate_validity(since, 1),
        set_all_nodes_certificate_validity(since, 1),
    ]
    retry("the certificates expire", lambda: bank.consortium.pass_actions(interface, ended))
    reported = bank.wait_for(
        "the expiry is reported", lambda s: _expiry(s)["status"] == "True" and _expiry(s)["reason"] == "Expired"
    )
    joiner = next(r["name"] for r in reported["nodes"] if r["command"] == "Join" and r.get("attempt") == 1)
    bank.kill(joiner)
    bank.wait_for("a node fails to join", lambda s: s.get("joinFailures"), within=60)
    proposal = re.search(r'\{"actions".*\}', _expiry(bank.status())["message"])
    assert proposal is not None
    actions = json.loads(proposal.group())["actions"]
    retry("the members renew the certificates", lambda: bank.consortium.pass_actions(interface, actions))
    bank.wait_for("the certificates are valid", lambda s: _expiry(s)["status"] == "False")
    bank.let_members_recover()
    assert [past["number"] for past in bank.status()["history"]] == [1]
    bank.check_nothing_is_missing()


def _expiry(status: dict[str, Any]) -> dict[str, Any]:
    return next((c for c in status["conditions"] if c["type"] == "CertificatesExpiring"), {"status": "Unknown"})
