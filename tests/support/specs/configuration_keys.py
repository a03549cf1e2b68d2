"""Lists the keys in a node's configuration file, to compare them with the table of known keys."""

from collections.abc import Iterator, Mapping
from typing import Any

from ccf_operator.ccf.versions.configuration_keys import OPAQUE, keys_of, path_of
from ccf_operator.ccf.versions.version import CCFVersion


def unknown_keys(configuration: Mapping[str, Any], version: CCFVersion) -> frozenset[str]:
    """Return the keys of a configuration that would make a node of this version abort."""
    return frozenset(keys_in(configuration)) - keys_of(version)


def keys_in(value: Any, path: str = "") -> Iterator[str]:
    """Yield the paths of the leaf keys in a configuration."""
    match value:
        case dict() if path not in OPAQUE:
            for name, inner in value.items():
                yield from keys_in(inner, path_of(path, name))
        case [dict(), *_]:
            for item in value:
                yield from keys_in(item, f"{path}[]")
        case _:
            yield path
