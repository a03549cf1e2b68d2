"""Judges whether the proxy variables of a node's pod let it join."""

from __future__ import annotations

from collections.abc import Set

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.domain.membership.proxied_joiners import ProxySource, may_join_with_libcurl, proxy_source
from ccf_operator.domain.presentation.proxy_advice import describe_repair
from ccf_operator.kube.parsing.pods import ccf_proxy
from ccf_operator.model.node_proxy import missing_exemption

PROXY = "network.proxy"


def judge_proxy(spec: CCFNetworkSpec, joiner: Object, domains: Set[str], version: CCFVersion | None) -> list[Finding]:
    """Return a finding if a joiner's pod, as admission returned it, may contact nodes in `domains` through a proxy."""
    missing = missing_exemption(ccf_proxy(joiner["spec"]), domains)
    if missing is None:
        return []
    # The pod was rendered just now, so it is never an old one.
    is_in_policy = proxy_source(spec, missing) is ProxySource.SECURITY_POLICY
    source = ProxySource.SECURITY_POLICY if is_in_policy else ProxySource.ADMISSION
    fix = describe_repair(missing, source, is_confidential=spec.is_confidential)
    if not missing.is_certain:
        message = (
            "The proxy variables of the nodes can come from a Secret or a ConfigMap, which this check does not read. "
            f"If a proxy is set and {missing.variable} lacks {missing.value}, no node can join."
        )
        return [Finding(PROXY, Result.WARNING, message, fix)]
    problem = (
        f"The nodes get a proxy in {missing.settings.proxy_variable}, and {missing.variable} lacks {missing.value}."
    )
    if not may_join_with_libcurl(version):
        return [Finding(PROXY, Result.WARNING, f"{problem} After an upgrade of CCF, no node could join.", fix)]
    return [Finding(PROXY, Result.FAILURE, f"{problem} No node can join, even in a recovery.", fix)]
