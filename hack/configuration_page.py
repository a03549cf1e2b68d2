"""This script generates the reference page of CCF's configuration keys from the tables in the code.

Run: python -m hack.configuration_page docs/reference/ccf-configuration.md
"""

import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from ccf_operator.api.owned_keys import why_owned
from ccf_operator.ccf.versions.configuration_keys import CHANGES, COMMON, releases_of
from ccf_operator.ccf.versions.releases import ALL, LINES, Releases
from ccf_operator.ccf.versions.settings import FIELDS
from hack.written_page import write_page

_INTRODUCTION = """\
# CCF configuration

This page is generated from the code by `make docs`.

The operator writes the configuration file of every node. If you have an existing CCF configuration, use this page to
find the equivalent of each key. Nodes read their configuration at startup, so a change applies only to nodes that are
created afterwards. In a key, `*` stands for the name of an interface, and `[]` stands for the items of a list.

## Keys that you set in the spec

To find which CCF versions support a key, see [CCF versions](versions.md#configuration-keys).

| Key | Field of `spec` |
|---|---|
"""

_OWNED = """
## Keys that the operator manages

The operator sets or omits the following keys. If a spec contains one of them in camelCase, the API server rejects the
spec and explains why. This includes interface keys in `clientInterface`. Keys in `command` are rejected as unknown
fields without an explanation, because `spec.command` is the container's command, which is a list.

| Keys | Why you cannot set them |
|---|---|
"""


def page() -> str:
    """Return the page as Markdown."""
    fields = (f"| `{key}`{_since(releases_of(key))} | `{FIELDS[key]}` |\n" for key in _keys() if key in FIELDS)
    return "".join([_INTRODUCTION, *fields, _OWNED, *_owned()])


def _keys() -> list[str]:
    """Return all keys, grouped by section."""
    known = [*COMMON, *(key for change in CHANGES for key in change.keys)]
    sections = list(dict.fromkeys(_section(key) for key in known))
    return sorted(known, key=lambda key: (sections.index(_section(key)), key))


def _section(key: str) -> str:
    return key.partition(".")[0]


def _since(releases: Releases) -> str:
    if releases is ALL:
        return ""
    first = releases.first_of(max(LINES))
    return f", {first.major}.{first.minor}.{first.patch} and later" if first is not None else ", 6.x only"


def _owned() -> Iterator[str]:
    reasons: Mapping[str, list[str]] = defaultdict(list)
    for key in _keys():
        if key not in FIELDS:
            reasons[why_owned(key)].append(key)
    for why, owned in reasons.items():
        yield f"| {_listed(owned)} | {why} |\n"


def _listed(listed: Sequence[str]) -> str:
    return "<br>".join(f"`{key}`" for key in listed)


def main(files: list[str]) -> None:
    """Write the page to the given files, or print it if there are none."""
    write_page(page(), files)


if __name__ == "__main__":
    main(sys.argv[1:])
