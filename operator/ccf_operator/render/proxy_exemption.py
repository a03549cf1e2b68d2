"""Adds the domains of the nodes to the proxy exemptions in the variables of the CCF container."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ccf_operator.model.container_environment import environment_of
from ccf_operator.model.node_proxy import missing_exemption, proxy_settings

_NO_PROXY = "no_proxy"
"""The only variable that changes. libcurl prefers it to NO_PROXY, which an image or a webhook may also set."""

_OWN_NO_PROXY = "CCF_OPERATOR_OWN_NO_PROXY"
"""The new name of the user's `no_proxy` if that uses `valueFrom`, because only a reference can extend such a value."""


def with_nodes_exempt(variables: list[dict[str, Any]], domains: Iterable[str]) -> list[dict[str, Any]]:
    """Return the variables with a `no_proxy` that has `domains` and the user's exemptions, if it is needed."""
    missing = missing_exemption(proxy_settings(environment_of({"env": variables})), domains)
    if missing is None:
        return variables

    def extended(*own: str) -> dict[str, Any]:
        # The domains come first, because libcurl stops reading at a malformed entry.
        return {"name": _NO_PROXY, "value": ",".join((missing.value, *own))}

    source = missing.settings.exemption_variable
    if source != _NO_PROXY:
        others = [variable for variable in variables if variable["name"] != _NO_PROXY]
        return [*others, extended() if source is None else extended(f"$({source})")]

    # The variable keeps its position, because Kubernetes expands only references to earlier variables.
    position = [variable["name"] for variable in variables].index(_NO_PROXY)
    own = variables[position]
    if "value" in own:
        replacement = [extended(own["value"])]
    else:
        replacement = [{**own, "name": _OWN_NO_PROXY}, extended(f"$({_OWN_NO_PROXY})")]
    return [*variables[:position], *replacement, *variables[position + 1 :]]
