"""Finds the joiners whose requests go to a proxy, and what keeps the nodes from being exempt."""

from __future__ import annotations

from enum import Enum, auto

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.observation import Observation
from ccf_operator.model import names
from ccf_operator.model.container_environment import environment_of
from ccf_operator.model.node_proxy import MissingExemption, missing_exemption, proxy_settings


class ProxySource(Enum):
    """What must change before a new pod exempts the nodes."""

    ADMISSION = auto()
    """A webhook or a policy sets the variables."""
    SECURITY_POLICY = auto()
    """`spec.env` of a confidential network sets them, so the operator cannot extend them."""
    OLD_POD = auto()
    """Nothing, as far as is known. The pod is from an earlier spec or an earlier release of the operator."""


def may_join_with_libcurl(version: CCFVersion | None) -> bool:
    """Return whether a proxy can stop the joins of a CCF version. It can if the version is unknown."""
    return version is None or supports(version, Capability.JOIN_USES_PROXY)


def exemption_of_joiner(observation: Observation, record: NodeRecord) -> MissingExemption | None:
    """Return the exemption that a joiner's pod lacks, or None if its variables do not stop the join."""
    pod = observation.pods.get(record.pod_name)
    if pod is None or not may_join_with_libcurl(version_or_none(record.ccf_version or record.image_version)):
        return None
    suffixes = {one.dns_suffix for one in observation.status.live_nodes() if one.name != record.name}
    domains = names.published_domains(observation.name, observation.namespace, observation.cluster_domain, suffixes)
    return missing_exemption(pod.proxy, domains)


def proxy_source(planned: CCFNetworkSpec | None, missing: MissingExemption) -> ProxySource:
    """Return why a pod lacks an exemption. `planned` is the pod's spec, or None if the spec has changed since."""
    if planned is None:
        return ProxySource.OLD_POD
    variables = [variable.model_dump(by_alias=True) for variable in planned.env]
    own = proxy_settings(environment_of({"env": variables}))
    if planned.is_confidential:
        is_in_spec = missing_exemption(own, missing.domains) is not None
        return ProxySource.SECURITY_POLICY if is_in_spec else ProxySource.ADMISSION
    return ProxySource.OLD_POD if own == missing.settings else ProxySource.ADMISSION
