"""The values of a container's variables follow the rules of the kubelet."""

import pytest

from ccf_operator.model.container_environment import UNREAD, environment_of
from ccf_operator.model.node_proxy import proxy_settings
from support.specs.proxies import PASSWORD, PROXY, from_secret, variables


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({}, ""),
        ({"env": [{"name": "B"}]}, ""),
        ({"env": variables(A="a", B="$(A),$$(A)")}, "a,$(A)"),
        ({"env": variables(B="$(A)", A="a")}, "$(A)"),
        ({"env": [*variables(B="a"), *variables(B="$(B),b")]}, "a,b"),
        ({"env": [from_secret("A"), *variables(B="b,$(A)")]}, f"b,{UNREAD}"),
        ({"envFrom": [{"secretRef": {"name": "all"}}]}, UNREAD),
        ({"envFrom": [{"secretRef": {"name": "all"}}], "env": variables(B="b,$(A)")}, f"b,{UNREAD}"),
    ],
    ids=["unset", "empty", "earlier", "later", "duplicate", "Secret", "envFrom", "reference to envFrom"],
)
def test_value_of_a_variable(container, expected):
    assert environment_of(container).value("B") == expected


def test_proxy_settings_do_not_keep_the_url():
    settings = proxy_settings(environment_of({"env": variables(HTTPS_PROXY=PROXY, NO_PROXY="localhost")}))
    assert PASSWORD not in str(vars(settings))
