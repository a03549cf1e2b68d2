"""Writes the reference page of CCF's configuration, from the tables.

Run: python -m hack.configuration_page docs/reference/ccf-configuration.md
"""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from ccf_operator.api.owned_keys import why_owned
from ccf_operator.ccf.versions.configuration_keys import CHANGES, COMMON, releases_of
from ccf_operator.ccf.versions.releases import ALL, LINES, Releases
from ccf_operator.ccf.versions.settings import FIELDS, Origin, origin
from hack.written_page import write_page

_INTRODUCTION = """\
# CCF's configuration, and where it comes from

Generated from the code; `make docs` writes it anew.

The operator writes the configuration file of every node. Whoever has one that works finds here what becomes of each
key. Fields that nodes read when they start count for nodes that are made from then on. In a key, `*` stands for the
name of an interface, and `[]` for the items of a list.

## From the spec

Which version knows which key is on [the page on versions](versions.md#keys-of-the-configuration).

| key | field of `spec` |
|---|---|
"""

_OWNED = """
## The operator's own

It sets them by itself, or leaves them out. The API server refuses a spec that has one, in camelCase, and says why;
those of an interface also in `clientInterface`. Keys in `command` it refuses as unknown fields, without the reason:
`spec.command` is the command of the container, a list.

| keys | why |
|---|---|
"""


def page() -> str:
    """The page, Markdown."""
    fields = (f"| `{key}`{_since(releases_of(key))} | `{FIELDS[key]}` |\n" for key in _keys(Origin.SPEC))
    return "".join([_INTRODUCTION, *fields, _OWNED, *_owned()])


def _keys(of: Origin) -> list[str]:
    """The keys whose value is decided there, those of a section together."""
    known = [*COMMON, *(key for change in CHANGES for key in change.keys)]
    sections = list(dict.fromkeys(_section(key) for key in known))
    return sorted((key for key in known if origin(key) is of), key=lambda key: (sections.index(_section(key)), key))


def _section(key: str) -> str:
    return key.partition(".")[0]


def _since(releases: Releases) -> str:
    if releases is ALL:
        return ""
    first = releases.first_of(max(LINES))
    return f", from {first} on" if first is not None else ", of 6.x"


def _owned() -> Iterator[str]:
    reasons: Mapping[str, list[str]] = defaultdict(list)
    for key in _keys(Origin.OPERATOR):
        reasons[why_owned(key)].append(key)
    for why, owned in reasons.items():
        yield f"| {_listed(owned)} | {why} |\n"


def _listed(listed: Sequence[str]) -> str:
    return "<br>".join(f"`{key}`" for key in listed)


def main(files: list[str]) -> None:
    """Write the page to these files, or print it where none is given."""
    write_page(page(), files)


if __name__ == "__main__":
    main(sys.argv[1:])
