"""Renders proposals and ballots so that a member sees everything that a signature supports.

The proposer controls every key and value. They are shown as ASCII JSON, which reveals types, invisible characters and
letters that look alike. A value is never truncated: it is shown completely, or replaced with its complete digest.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.text import Text

from ccf_operator.ccf.governance.action_descriptions import known_description, power_warnings
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.cli.display.output import Commands, marked
from ccf_operator.cli.governance.user_validity import certificate_warnings
from ccf_operator.inputs import limits

_MAX_TEXT = 200
_MAX_STRUCTURE = 1000
_MAX_BALLOT = 4000
"""A string, a nested structure or a ballot with more characters than its maximum is shown as a digest."""
_MAX_SAFE_INTEGER = 2**53 - 1


@dataclass
class _Values:
    """Collects and renders one line for each value. If `full` is set, no value is replaced with its digest."""

    full: bool
    lines: list[str] = field(default_factory=list)
    has_digests: bool = False

    def add(self, path: str, value: Any) -> None:
        if not self.full and (digest := _digest_if_large(value)):
            self.lines += [f"{path}: {digest[0]}", *digest[1:]]
            self.has_digests = True
        elif value and isinstance(value, dict):
            self.add_fields(f"{path}.", value)
        elif value and isinstance(value, list):
            for index, item in enumerate(value):
                self.add(f"{path}[{index}]", item)
        elif isinstance(value, str) and "\n" in value[:-1]:
            self.lines += [f"{path}:", *(f"  {json.dumps(line)}" for line in value.splitlines(keepends=True))]
        else:
            self.lines.append(f"{path}: {json.dumps(value)}")

    def add_fields(self, prefix: str, fields: Mapping[str, Any], *omitted: str) -> None:
        for key, value in fields.items():
            if key not in omitted:
                self.add(prefix + _key(key), value)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        # Word wrapping would drop spaces, and would let the rest of a value look like another argument.
        width = max(options.max_width - 2, 1)
        for line in self.lines:
            for start in range(0, len(line), width):
                yield Text(("↪ " if start else "  ") + line[start : start + width], no_wrap=True)


def review_proposal(
    content: bytes, names: Mapping[str, str], source: str | Commands, *, full: bool = False
) -> list[RenderableType]:
    """Render the JSON of a proposal, whose actions must have names.

    `source` is the place where the member can read large values, or the command that prints them. The warnings come
    last, so that a long proposal cannot push them off the screen.
    """
    proposal, warnings = _parse(content)
    parts: list[RenderableType] = []
    for number, action in enumerate(proposal["actions"], 1):
        parts += [marked(f"{number}.", _headline(action, names)), _arguments(action, full)]
        warnings += power_warnings(action)
        match action:
            case {"name": "set_user", "args": {"cert": str(pem)}}:
                with suppress(ValueError):
                    warnings += certificate_warnings(pem, datetime.now(UTC))
    if len(proposal) > 1:
        others = _Values(full)
        others.add_fields("(proposal).", proposal, "actions")
        parts.append(others)
        warnings.append("The proposal has fields outside its actions. The constitution decides what they mean.")
    if any(isinstance(part, _Values) and part.has_digests for part in parts):
        parts += _how_to_read(source)
    parts.append(marked("SHA-256:", Text(hashlib.sha256(content).hexdigest(), style="dim"), "dim"))
    return [*parts, *(marked("!", Text(warning, style="warn"), "warn") for warning in dict.fromkeys(warnings))]


def review_ballot(script: str, source: str | Commands) -> list[RenderableType]:
    """Render the JavaScript of a ballot. `source` has the same meaning as in `review_proposal`."""
    values = _Values(full=len(script) <= _MAX_BALLOT)
    values.add("ballot", script)
    return ["This script decides your vote:", values, *(_how_to_read(source) if values.has_digests else ())]


def _parse(content: bytes) -> tuple[dict[str, Any], list[str]]:
    """Return a proposal, and warnings about JSON that the constitution reads differently from how it is written."""
    warnings = []

    def last_values(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        for key, count in Counter(key for key, _ in pairs).items():
            if count > 1:
                warnings.append(f"The key {_key(key)} is repeated. JavaScript uses the last value, which is shown.")
        return dict(pairs)

    def integer(text: str) -> int:
        if abs(int(text)) > _MAX_SAFE_INTEGER:
            warnings.append(f"JavaScript rounds large numbers. It reads {text} as {float(text):.0f}.")
        return int(text)

    return limits.load_json(content, object_pairs_hook=last_values, parse_int=integer), warnings


def _headline(action: Action, names: Mapping[str, str]) -> str:
    words = known_description(action, names) or ""
    # A description can quote a malformed argument. The list of arguments shows that argument safely.
    is_plain = 0 < len(words) <= _MAX_TEXT and words.isprintable() and "  " not in words
    return _key(action["name"]) + (f": {words}" if is_plain else "")


def _arguments(action: Action, full: bool) -> _Values:
    values, args = _Values(full), action.get("args")
    if isinstance(args, dict) and args:
        values.add_fields("", args)
        values.add_fields("(action).", action, "name", "args")
    else:
        values.add_fields("(action).", action, "name")
    return values


def _key(key: str) -> str:
    return key if re.fullmatch(r"\w+", key, re.ASCII) else json.dumps(key).replace(" ", r"\u0020")


def _digest_if_large(value: Any) -> list[str]:
    is_text = isinstance(value, str)
    text = value if is_text else json.dumps(value, separators=(",", ":"))
    if len(text) <= (_MAX_TEXT if is_text else _MAX_STRUCTURE):
        return []
    digest = hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()
    lines = [f"{'text' if is_text else 'JSON'} of {len(text):,} characters", f"  SHA-256 {digest}"]
    if text.startswith("-----BEGIN CERTIFICATE-----") and text.count("-----BEGIN") == 1:
        with suppress(ValueError):
            lines.append(f"  cert ID {member_id(text)}")
    return lines


def _how_to_read(source: str | Commands) -> Iterator[RenderableType]:
    if isinstance(source, Commands):
        yield Text("Large values are shown as digests. To read them, run:", style="dim")
        yield source
    else:
        yield Text(f"Large values are shown as digests. You can read them in {source}.", style="dim")
