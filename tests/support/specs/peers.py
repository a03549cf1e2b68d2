"""NetworkPolicy peers that the API server accepts, and mistakes for which it refuses the whole policy."""

from typing import Any


def _requiring(**requirement: Any) -> dict[str, Any]:
    return {"podSelector": {"matchExpressions": [{"key": "app", **requirement}]}}


VALID: dict[str, dict[str, Any]] = {
    "address": {"ipBlock": {"cidr": "198.51.100.7/32"}},
    "host bits": {"ipBlock": {"cidr": "192.0.2.7/24", "except": ["192.0.002.129/25"]}},
    "IPv6": {"ipBlock": {"cidr": "2001:DB8::/32", "except": ["2001:db8:1::/48"]}},
    "no exceptions": {"ipBlock": {"cidr": "0.0.0.0/0", "except": []}},
    "all pods": {"podSelector": {}},
    "both selectors": {"namespaceSelector": {}, "podSelector": {"matchLabels": {"example.com/a_b": "", "app": "A.1"}}},
    "In": _requiring(operator="In", values=["teller"]),
    "Exists": _requiring(operator="Exists", values=[]),
}

MISTAKES: dict[str, dict[str, Any]] = {
    "empty": {},
    "misspelled selector": {"namespaceSelector": {}, "podSelecter": {"matchLabels": {"app": "teller"}}},
    "matchLabels not indented": {"podSelector": {}, "matchLabels": {"app": "teller"}},
    "labels without matchLabels": {"podSelector": {"app": "teller"}},
    "name of our model": {"podSelector": {"match_labels": {"app": "teller"}}},
    "unquoted number": {"namespaceSelector": {"matchLabels": {"tenant": 42}}},
    "labels as a list": {"podSelector": {"matchLabels": ["app=teller"]}},
    "space in a key": {"podSelector": {"matchLabels": {"my app": "teller"}}},
    "long prefix": {"podSelector": {"matchLabels": {f"{'a' * 254}/app": "teller"}}},
    "newline in a value": {"podSelector": {"matchLabels": {"app": "teller\n"}}},
    "long value": {"podSelector": {"matchLabels": {"app": "a" * 64}}},
    "unknown operator": _requiring(operator="in", values=["teller"]),
    "In without values": _requiring(operator="In"),
    "Exists with values": _requiring(operator="Exists", values=["teller"]),
    "invalid value of In": _requiring(operator="In", values=["a b"]),
    "missing dash": {"ipBlock": {"cidr": "198.51.100.0/24"}, "podSelector": {}},
    "no cidr": {"ipBlock": {}},
    "address without a length": {"ipBlock": {"cidr": "198.51.100.7"}},
    "length out of range": {"ipBlock": {"cidr": "198.51.100.7/33"}},
    "netmask": {"ipBlock": {"cidr": "198.51.100.0/255.255.255.0"}},
    "zone": {"ipBlock": {"cidr": "fe80::%eth0/64"}},
    "misspelled except": {"ipBlock": {"cidr": "0.0.0.0/0", "exceptions": ["10.0.0.0/8"]}},
    "except as text": {"ipBlock": {"cidr": "0.0.0.0/0", "except": "10.0.0.0/8"}},
    "except outside": {"ipBlock": {"cidr": "192.0.2.0/24", "except": ["198.51.100.0/25"]}},
    "except of equal size": {"ipBlock": {"cidr": "192.0.2.0/24", "except": ["192.0.2.0/24"]}},
    "except of another family": {"ipBlock": {"cidr": "0.0.0.0/0", "except": ["2001:db8::/32"]}},
}
