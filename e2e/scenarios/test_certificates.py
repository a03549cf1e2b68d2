"""Certificates that run out while members are awaited: said, no hindrance to consensus, and renewed as is told."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.ccf.governance import gov_api
from e2e.harness.consortium import patiently
from e2e.harness.network import Network
from e2e.harness.operator_member import governed as governed

NewNetwork = Callable[..., Network]
DAY = 86400


def test_certificates_that_ran_out_while_members_were_awaited(network: NewNetwork) -> None:
    """Nobody can turn the clock: the members themselves give certificates that ended two days ago."""
    bank = network().busy()
    bank.kill(*bank.trusted()[:2])
    awaiting = bank.wait_for_phase("AwaitingMembers")
    winner = awaiting["attempt"]["winner"]
    interface = bank.interface(winner["node"], winner["serviceCertificate"]).at_any_time()
    since = gov_api.certificate_time(time.time() - 3 * DAY)
    ended = [
        gov_api.set_service_certificate_validity(since, 1),
        gov_api.set_all_nodes_certificate_validity(since, 1),
    ]
    patiently("the certificates end", lambda: bank.consortium.pass_actions(interface, ended))
    told = bank.wait_for("it is told", lambda s: _expiry(s)["status"] == "True" and _expiry(s)["reason"] == "Expired")
    joiner = next(r["name"] for r in told["nodes"] if r["command"] == "Join" and r.get("attempt") == 1)
    bank.kill(joiner)
    bank.wait_for("nobody can join any more", lambda s: s.get("joinFailures"), within=60)
    proposal = re.search(r'\{"actions".*\}', _expiry(bank.status())["message"])
    assert proposal is not None
    actions = json.loads(proposal.group())["actions"]
    patiently("the members renew them as told", lambda: bank.consortium.pass_actions(interface, actions))
    bank.wait_for("all is well with the certificates", lambda s: _expiry(s)["status"] == "False")
    bank.let_members_recover()
    assert [past["number"] for past in bank.status()["history"]] == [1]
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_the_operator_proposes_the_renewal_while_clients_write(governed: NewNetwork) -> None:
    bank = governed()
    since = gov_api.certificate_time(time.time() - 8 * DAY)
    aged = [gov_api.set_service_certificate_validity(since, 10), gov_api.set_all_nodes_certificate_validity(since, 10)]
    patiently("the certificates age", lambda: bank.consortium.pass_actions(bank.interface(), aged))
    told = bank.wait_for("the renewal is proposed", lambda s: len(s["operatorMember"]["proposal"]["what"]) == 2)
    patiently(
        "the members vote", lambda: bank.consortium.vote(bank.interface(), told["operatorMember"]["proposal"]["id"])
    )
    renewed = bank.wait_for("all is well with the certificates", lambda s: _expiry(s)["status"] == "False")["service"][
        "certificate"
    ]
    assert renewed != told["service"]["certificate"]
    bank.wait_for("clients are given it", lambda _: bank.identity()["service_cert.pem"] == renewed)
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_the_operator_proposes_the_renewal_while_members_are_awaited(governed: NewNetwork) -> None:
    bank = governed()
    bank.kill(*bank.trusted()[:2])
    winner = bank.wait_for_phase("AwaitingMembers")["attempt"]["winner"]
    interface = bank.interface(winner["node"], winner["serviceCertificate"])
    since = gov_api.certificate_time(time.time() - 8 * DAY)
    aged = [gov_api.set_service_certificate_validity(since, 10), gov_api.set_all_nodes_certificate_validity(since, 10)]
    patiently("the certificates age", lambda: bank.consortium.pass_actions(interface, aged))

    def renewals(status: dict[str, Any]) -> list[str]:
        """A status may still show the members' own proposal as open."""
        members = {member.name for member in bank.consortium.members}
        operators = (one for one in status["governance"]["proposals"] if one["proposer"] not in members)
        return [one["id"] for one in operators if len(one["actions"]) == len(aged)]

    [renewal] = renewals(bank.wait_for("the renewal is proposed", renewals))
    patiently("the members vote", lambda: bank.consortium.vote(interface, renewal))
    bank.wait_for("all is well with the certificates", lambda s: _expiry(s)["status"] == "False")
    bank.let_members_recover()
    bank.check_nothing_is_missing()


def _expiry(status: dict[str, Any]) -> dict[str, Any]:
    return next((c for c in status["conditions"] if c["type"] == "CertificatesExpiring"), {"status": "Unknown"})
