"""The ConfigMap that publishes the service identity to clients."""

from datetime import datetime

import pytest

from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.model.identity import expires_at
from ccf_operator.render.service_identity import identity_config_map
from support.consortium.members import generate_operator_member
from support.specs.orders import NETWORK


def test_bundle_has_one_certificate_before_the_first_recovery() -> None:
    data = identity_config_map(NETWORK, ServiceStatus(certificate="new\n", public_key="ff", create_tx_id="2.1"))["data"]

    assert data == {
        "service_cert.pem": "new\n",
        "bundle.pem": "new\n",
        "recovery_count": "0",
        "create_txid": "2.1",
        "fingerprint": "ff",
    }


def test_clients_can_trust_both_services_through_a_recovery() -> None:
    service = ServiceStatus(certificate="new", previous_certificate="old", recovery_count=1)
    data = identity_config_map(NETWORK, service)["data"]

    assert data["bundle.pem"] == "new\nold\n"
    assert data["previous_service_cert.pem"] == "old\n"


def test_bundle_has_only_the_current_certificate_after_the_overlap() -> None:
    service = ServiceStatus(certificate="new", previous_certificate="old", recovery_count=1, overlap_ended=True)
    data = identity_config_map(NETWORK, service)["data"]

    assert data["bundle.pem"] == "new\n"
    assert data["previous_service_cert.pem"] == "old\n", "receipts of that time are still verified with it"


def test_expiry_is_annotated_if_the_certificate_parses() -> None:
    def annotations(certificate: str) -> dict[str, str]:
        return dict(identity_config_map(NETWORK, ServiceStatus(certificate=certificate))["metadata"]["annotations"])

    certificate = generate_operator_member("any").certificate_pem

    assert datetime.fromisoformat(annotations(certificate)["ccf.dev/not-after"]) == expires_at(certificate)
    assert "ccf.dev/not-after" not in annotations("unreadable")


def test_identity_without_a_service_certificate_is_rejected(wording) -> None:
    with pytest.raises(ValueError) as refused:  # noqa: PT011
        identity_config_map(NETWORK, ServiceStatus())
    assert str(refused.value) == wording
