"""Every spec field is classified by whether a change replaces running nodes, and the revision digest agrees.

The fields of a section, such as `pods.labels`, are classified separately. Lists and deeper levels count as one field,
because `spec_digests.py` cannot leave out a part of them.
"""

from collections.abc import Iterator
from types import UnionType
from typing import get_args

import pytest
from pydantic import BaseModel

from ccf_operator.api.durability import Durability
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.spec_digests import SPEC_FIELDS, Affects, revision_digest
from support.domain.given import spec

REPLACES_NODES = {
    "attestation.host_data_transparent_statement_path",
    "attestation.snp_endorsements_file",
    "attestation.snp_endorsements_servers",
    "attestation.snp_security_policy_file",
    "attestation.snp_uvm_endorsements_file",
    "client_connection_timeout",
    "client_interface.forwarding_timeout_ms",
    "client_interface.http_configuration",
    "client_interface.max_open_sessions_hard",
    "client_interface.max_open_sessions_soft",
    "client_interface.redirections",
    "command",
    "confidential.platform",
    "confidential.security_policy",
    "consensus.election_timeout",
    "consensus.max_uncommitted_tx_count",
    "consensus.message_timeout",
    "dns_suffix",
    "enclave.platform",
    "env",
    "extra_interfaces",
    "historical_cache_soft_limit",
    "identity_history_fetch.max_attempts",
    "identity_history_fetch.retry_interval",
    "idle_connection_timeout",
    "ignore_first_sigterm",
    "image",
    "jwt.key_refresh_interval",
    "jwt.key_refresh_max_response_size",
    "ledger.chunk_size",
    "ledger.max_transaction_size",
    "ledger_signatures.delay",
    "ledger_signatures.tx_count",
    "log_format",
    "log_level",
    "memory.circuit_size",
    "memory.max_fragment_size",
    "memory.max_msg_size",
    "node_data",
    "node_to_node_message_limit",
    "pods.annotations",
    "pods.labels",
    "pods.node_selector",
    "pods.resources",
    "pods.run_as_user",
    "pods.runtime_class_name",
    "pods.se_linux_options",
    "pods.security_context",
    "pods.service_account_name",
    "pods.sidecars",
    "pods.supplemental_groups",
    "pods.tolerations",
    "pods.user_assignment",
    "pods.volume_mounts",
    "pods.volumes",
    "slow_io_logging_threshold",
    "snapshots.tx_count",
    "storage.durability",
    "tick_interval",
    "worker_threads",
}

KEEPS_NODES = {
    "ccf_version",
    "certificates",
    "confidential.allow_virtual",
    "constitution",
    "cose_signatures",
    "deletion_protection",
    "governance",
    "image_pull_policy",
    "image_pull_secrets",
    "members",
    "network_policy",
    "nodes",
    "object_metadata",
    "pods.accepted_zones",
    "pods.helper_resources",
    "pods.host_spread",
    "pods.priority_class_name",
    "pods.topology_spread_constraints",
    "pods.zone_spread",
    "recovery",
    "recovery_threshold",
    "restore",
    "restore_drill",
    "rollout",
    "service_configuration",
    "service_data",
    "service_identity",
    "service_subject_name",
    "services",
    "snapshots.keep",
    "snapshots.time_interval",
    "standby",
    "storage.access_mode",
    "storage.retention",
    "storage.scrub_interval",
    "storage.size",
    "storage.storage_class_name",
}
"""The fields that are not in the revision digest. The name of a section covers all of its fields.

A new `storage.storage_class_name` does replace nodes, but because their PVCs differ and not because of the digest.
"""

WHAT_TO_DECIDE = """\
Decide whether a change of spec.{field} must replace every running node.

If it must, because a node or its pod reads the value only at startup, add the field to REPLACES_NODES in this file.

If it must not, add it to KEEPS_NODES.

SPEC_FIELDS in domain/spec_digests.py must agree: only a field whose row is Affects.RUNNING_NODES replaces nodes.

Then describe the effect in docs/reference/spec-changes.md. You cannot change the decision after a release, because an
operator upgrade would then replace the nodes of every network that sets the field."""


def section_model(name: str) -> type[BaseModel] | None:
    """Return the model of a top-level field that is a section, or None for any other field."""
    annotation = CCFNetworkSpec.model_fields[name].annotation
    for option in get_args(annotation) if isinstance(annotation, UnionType) else [annotation]:
        if isinstance(option, type) and issubclass(option, BaseModel):
            return option
    return None


def spec_fields() -> Iterator[str]:
    """Yield each field that needs its own classification."""
    for name in CCFNetworkSpec.model_fields:
        section = section_model(name)
        if section is None or name in KEEPS_NODES:
            yield name
        else:
            yield from (f"{name}.{part}" for part in section.model_fields)


def spec_with(field: str, value: object) -> CCFNetworkSpec:
    """Return a spec with this value in a field. The value is not validated, so any field accepts it."""
    name, _, part = field.partition(".")
    section = section_model(name)
    if section is not None and part:
        value = section.model_construct().model_copy(update={part: value})
    return spec().model_copy(update={name: value})


def changes_revision(field: str) -> bool:
    """Return whether two values of a field give different revision digests."""
    values = (Durability.NONE, Durability.SYNCHRONOUS) if field == "storage.durability" else ("one", "another")
    before, after = (revision_digest(spec_with(field, value)) for value in values)
    return before != after


@pytest.mark.filterwarnings("ignore:Pydantic serializer warnings")  # The values do not have the fields' types.
@pytest.mark.parametrize("field", list(spec_fields()))
def test_spec_field_is_classified_and_the_revision_digest_agrees(field: str) -> None:
    advice = WHAT_TO_DECIDE.format(field=field)
    if field not in REPLACES_NODES | KEEPS_NODES:
        pytest.fail(f"The field is not classified. {advice}", pytrace=False)
    if changes_revision(field):
        assert field not in KEEPS_NODES, f"The field is in KEEPS_NODES, but it changes the digest. {advice}"
    else:
        assert field not in REPLACES_NODES, f"The field is in REPLACES_NODES, but the digest leaves it out. {advice}"


def test_classification_has_no_unknown_or_redundant_field() -> None:
    assert (REPLACES_NODES | KEEPS_NODES) - set(spec_fields()) == set()


def test_every_spec_field_has_a_row_in_the_table() -> None:
    assert set(SPEC_FIELDS) == set(CCFNetworkSpec.model_fields)


@pytest.mark.parametrize("name", [name for name, row in SPEC_FIELDS.items() if not isinstance(row, Affects)])
def test_every_field_of_a_divided_section_has_a_row_in_the_table(name: str) -> None:
    section, rows = section_model(name), SPEC_FIELDS[name]
    assert section is not None
    assert not isinstance(rows, Affects)
    assert set(rows) == set(section.model_fields)
