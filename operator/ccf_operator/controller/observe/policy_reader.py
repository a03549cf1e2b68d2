"""Reads the security policy of a confidential network, and the saved copies of the policies that it still needs."""

from __future__ import annotations

from dataclasses import replace

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.layout import POLICY_FILE
from ccf_operator.domain.observation import PolicyInputs
from ccf_operator.domain.security_policy import needed_host_data, resolve_policy, with_host_data
from ccf_operator.domain.spec_references import config_map_data
from ccf_operator.inputs.security_policy import host_data_of
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.ownership import owner_uid
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef


async def read_policies(
    reads: Gateway | CachedReads, network: NetworkRef, spec: CCFNetworkSpec, status: NetworkStatus
) -> tuple[CCFNetworkSpec, PolicyInputs]:
    """Return the spec with its host data filled in, and the policies. An ordinary network costs no request."""
    if spec.confidential is None:
        return spec, PolicyInputs()
    source = spec.confidential.security_policy.config_map_key_ref
    raw = await reads.get_config_map(network.namespace, source.name)
    policy = resolve_policy(spec, config_map_data(raw) if raw is not None else None)
    spec = with_host_data(spec, policy, status)
    texts = dict(policy.texts)
    for host_data in sorted(needed_host_data(spec, status) - texts.keys()):
        copy = await reads.get_config_map(network.namespace, names.policy_copy(network.name, network.uid, host_data))
        text = ((copy or {}).get("data") or {}).get(POLICY_FILE)
        if text is not None and host_data_of(text) == host_data:
            texts[host_data] = text
    copies = frozenset(
        one["metadata"]["name"]
        for one in await reads.list_config_maps(network.namespace, network.name)
        if owner_uid(one) == network.uid and labels.HOST_DATA in (one["metadata"].get("annotations") or {})
    )
    # A user can point the spec at a copy, to return to an earlier policy.
    return spec, replace(policy, texts=texts, copies=copies - {source.name})
