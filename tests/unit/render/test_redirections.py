"""Tests what a node gets for the primary Service and for redirections."""

import json
from dataclasses import replace

import pytest
from pydantic import ValidationError

from ccf_operator.api.ccf_settings import ClientInterface, Redirections
from ccf_operator.api.node_status import Command
from ccf_operator.domain.spec_digests import revision_digest, revision_settings, with_settings
from ccf_operator.model import labels
from ccf_operator.render.ccf_config import alternative_names, config_json
from ccf_operator.render.pod import pod
from support.specs.orders import order_of


def order_with(redirections):
    order, interface = order_of(Command.JOIN), ClientInterface(redirections=redirections)
    return replace(order, spec=order.spec.model_copy(update={"client_interface": interface}))


def rendered(order):
    interfaces = json.loads(config_json(order))["network"]["rpc_interfaces"]
    return {name: one["redirections"] for name, one in interfaces.items() if "redirections" in one}


def test_empty_redirections_are_a_new_revision_that_changes_only_the_client_interface() -> None:
    off, on = order_with(None), order_with(Redirections())
    by_role = {f"to_{role}": {"kind": "NodeByRole", "target": {"role": role}} for role in ("primary", "backup")}
    assert (rendered(off), rendered(on)) == ({}, {"client": by_role})
    assert [labels.REDIRECTS in pod(one)["metadata"]["labels"] for one in (off, on)] == [False, True]
    assert revision_digest(off.spec) != revision_digest(on.spec)
    assert with_settings(off.spec, revision_settings(on.spec)).client_interface == on.spec.client_interface


def test_certificate_has_the_names_of_the_primary_service_and_of_fixed_addresses() -> None:
    order = order_with(Redirections(primary_address="bank.example:443", backup_address="192.0.2.7:65535"))
    assert rendered(order)["client"]["to_primary"] == {
        "kind": "StaticAddress",
        "target": {"address": "bank.example:443"},
    }
    assert {"dNSName:bank-primary", "dNSName:bank.example", "iPAddress:192.0.2.7"} <= set(alternative_names(order))


@pytest.mark.parametrize("address", ["", "bank", "https://bank:443", "bank:0", "bank:65536", "bank:443/", "a..b:1"])
def test_invalid_address_is_rejected(address) -> None:
    with pytest.raises(ValidationError):
        Redirections(primary_address=address)
