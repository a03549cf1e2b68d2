"""Reads and writes YAML with the meaning that kubectl gives it.

PyYAML's loaders differ from kubectl in unquoted scalars, such as `y`, `1e3` and `12:30`, and in anchors and merges.
"""

from __future__ import annotations

import base64
import json
import math
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import yaml

PARSER = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
"""kubectl's parser derives from libyaml, so both accept tabs in the same places. PyYAML's wheels include libyaml."""

_MEANINGS = {"y yes on true": True, "n no off false": False, "~ null": None, ".inf +.inf -.inf": math.inf}
_WORDS = {"": None, ".nan": math.nan, ".NaN": math.nan, ".NAN": math.nan} | {
    form: value for words, value in _MEANINGS.items() for form in f"{words} {words.title()} {words.upper()}".split()
}
BOOLEANS = {word: bool(value) for word, value in _WORDS.items() if isinstance(value, bool)}
"""The unquoted words that kubectl reads as booleans."""
_TYPES = {"bool": (bool,), "int": (int,), "float": (int, float), "null": (type(None),)}


def load_all(text: str, *, prefer_strings: bool = False) -> list[Any]:
    """Return the documents. Raises YAMLError, or ValueError or TypeError for what JSON cannot represent.

    With `prefer_strings`, scalars that are strings for PyYAML, such as `y` and `1e3`, stay strings.
    """
    events = yaml.parse(text, PARSER)
    if prefer_strings:
        events = map(_quote_string, events)
    documents = [_value(next(events), events, {}) for one in events if isinstance(one, yaml.DocumentStartEvent)]
    return list(json.loads(json.dumps(documents, allow_nan=False)))  # This also copies the values of aliases.


def _quote_string(event: Any) -> Any:
    if isinstance(event, yaml.ScalarEvent):
        other_types = yaml.SafeLoader.yaml_implicit_resolvers.get(event.value[:1], ())
        if not any(pattern.match(event.value) for _, pattern in other_types):
            event.style = "'"
    return event


def _value(event: Any, events: Iterator[Any], anchors: dict[str, Any]) -> Any:
    """Return the value that starts with `event`, and consume its other events."""
    if isinstance(event, yaml.AliasEvent):
        if event.anchor not in anchors:
            mark: Any = event.start_mark  # libyaml has its own class
            raise yaml.MarkedYAMLError(problem="found an undefined alias", problem_mark=mark)
        return anchors[event.anchor]
    if isinstance(event, yaml.ScalarEvent):
        value = _scalar(event)
    else:
        value = []
        while not isinstance(child := next(events), yaml.CollectionEndEvent):
            value.append(_value(child, events, anchors))
        if isinstance(event, yaml.MappingStartEvent):
            value = dict(_fields(value[::2], value[1::2]))
    anchors[event.anchor] = value
    return value


def _fields(keys: list[Any], values: list[Any]) -> Iterator[tuple[Any, Any]]:
    """Yield the fields of a mapping. A later one replaces an earlier one, even if it comes from a merge."""
    for key, value in zip(keys, values, strict=True):
        if key == "<<" and isinstance(value, dict | list):
            for merged in reversed(value) if isinstance(value, list) else [value]:
                yield from dict(merged).items()
        else:
            yield json.dumps(key) if isinstance(key, bool) else key, value  # Python treats True and 1 as one key.


def _scalar(event: yaml.ScalarEvent) -> Any:
    if event.tag is None:
        return event.value if event.style else _unquoted(event.value)
    tag = event.tag.removeprefix("tag:yaml.org,2002:")
    if tag not in _TYPES:
        return base64.b64decode(event.value).decode(errors="replace") if tag == "binary" else event.value
    if type(value := _unquoted(event.value)) not in _TYPES[tag]:
        raise ValueError(f"The value is not of the type {tag}.")
    return value


def _unquoted(text: str) -> Any:
    if text in _WORDS or not re.fullmatch(r"[-+.\d][-+.\w]*", text, re.ASCII):
        return _WORDS.get(text, text)
    digits = text if text.startswith(".") else text.replace("_", "")
    with suppress(ValueError):
        if -(2**63) <= (whole := int(digits, 8 if re.match(r"[-+]?0\d", digits) else 0)) < 2**64:
            return whole
    with suppress(ValueError):
        if math.isfinite(number := float(digits)):
            return int(number) if number.is_integer() and abs(number) < 2**63 else number
    return text


class Dumper(yaml.SafeDumper):
    """Also quotes the strings that only kubectl reads as a boolean or a number."""

    def represent_str(self, data: str) -> yaml.ScalarNode:
        return self.represent_scalar("tag:yaml.org,2002:str", data, None if _unquoted(data) == data else "'")


Dumper.add_representer(str, Dumper.represent_str)
