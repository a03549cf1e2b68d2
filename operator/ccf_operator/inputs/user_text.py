"""Reads text and JSON in the forms in which editors, shells and kubectl save them.

The operator, the plugin and the backup program read all text that users provide through this module, so a file gives
the same result everywhere. The result never depends on the locale.
"""

from __future__ import annotations

import json
import math
import re
import unicodedata
from typing import Any

from ccf_operator.inputs import limits
from ccf_operator.model.text import printable_line

_SAVE_AS_UTF8 = "Save it as UTF-8"
# Tildes count only on a line of their own, because programs also use them to underline text.
_CODE_FENCE = re.compile(r"^[ \t]*+(```|~~~(?=~*+[ \t]*+\w*+[ \t]*+$))", re.MULTILINE)

UNUSUAL_SPACES = "\u00a0\u2000-\u200a\u202f\u205f\u3000"
"""The content of a character class: the spaces that text gets when you copy it from a web page or a document."""


class BadInput(ValueError):
    """An input that cannot be used. `problem` names the input and the cause, and `fix` says what to do.

    Neither quotes the input, because it can be a secret.
    """

    def __init__(self, problem: str, fix: str) -> None:
        super().__init__(f"{problem}. {fix}")
        self.problem, self.fix = problem, fix

    @property
    def sentences(self) -> str:
        """The message with a capital and a period, for a status. A fix that ends with a command gets no period."""
        text = str(self)
        return text[:1].upper() + text[1:] + ("" if ": " in self.fix else ".")


def decode_text(content: bytes | str, name: str) -> str:
    """Decode UTF-8, UTF-16 or UTF-32 text, and return it without a byte order mark and with LF line endings.

    Raises BadInput for any other content. `name` is what the error message calls the input. A single-byte encoding such
    as Latin-1 is refused, because nothing in the file identifies the encoding.
    """
    raw = as_bytes(content)
    try:
        text = _normalize(raw.decode(json.detect_encoding(raw)))
    except UnicodeDecodeError as error:
        before = _normalize(error.object[: error.start].decode(error.encoding, "replace"))
        where = _position(before, len(before))
        fix = _SAVE_AS_UTF8
        if error.encoding == "utf-8":
            fix += ". If it is in Latin-1 or Windows-1252, convert it with: iconv -f WINDOWS-1252 -t UTF-8"
        raise BadInput(f"{name} is not valid {error.encoding.upper()} at {where}", fix) from None
    if "\0" in text:
        where = _position(text, text.index("\0"))
        raise BadInput(f"{name} is not text: it has a NUL character at {where}", _SAVE_AS_UTF8)
    return text


def decode_ascii_parts(raw: bytes) -> str:
    """Decode like `decode_text`, but replace what cannot be decoded. Use it for formats whose content is ASCII."""
    return _normalize(raw.decode(json.detect_encoding(raw), "replace"))


def as_bytes(content: bytes | str) -> bytes:
    """Return the bytes of a value of a ConfigMap or a spec.

    UTF-16 without a byte order mark is often valid UTF-8, so a string can still need decoding.
    """
    return content.encode("utf-8", "surrogatepass") if isinstance(content, str) else content


def parse_json(text: str, name: str) -> Any:
    """Parse strict JSON within the nesting limits. Raise BadInput, with the line and column of a syntax error."""
    if not text.strip():
        raise BadInput(f"{name} is empty", "Check that the command or editor that wrote it succeeded")

    def finite(number: str) -> float:
        if not math.isfinite(value := float(number)):
            raise BadInput(f"{name} contains {number[:20]}, which is not a finite number", "Write it as a string")
        return value

    def unambiguous(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        fields: dict[str, Any] = {}
        for key, value in pairs:
            if fields.setdefault(key, value) is not value and fields[key] != value:
                problem = f'{name} has two different values for the key "{printable_line(key, 60)}" in one object'
                raise BadInput(problem, "Remove one of them")
        return fields

    try:
        return limits.load_json(text, name, parse_float=finite, parse_constant=finite, object_pairs_hook=unambiguous)
    except BadInput:
        raise
    except limits.LimitExceeded as error:
        raise too_large(error) from None
    except json.JSONDecodeError as error:
        refuse_code_fence(text, name)
        problem = f"{name} is not valid JSON at line {error.lineno}, column {error.colno}"
        raise BadInput(f"{problem}: {error.msg.removesuffix(' at')}", _json_fix(text, error.pos)) from None
    except ValueError:  # Python limits the number of digits in an integer
        raise BadInput(f"{name} contains a number with too many digits", "Write it as a string") from None


def too_large(error: limits.LimitExceeded) -> BadInput:
    """Convert the error for an input that exceeds a limit to a BadInput that tells the user what to do."""
    return BadInput(str(error), "Check that it is the right file, or make it smaller")


def refuse_code_fence(text: str, name: str) -> None:
    """Raise BadInput if a line starts with a Markdown code fence. Call it for text that could not be parsed.

    No reader removes a fence, because that would be a guess about which part of the file a member wants to sign.
    """
    if fence := _CODE_FENCE.search(text):
        line = text.count("\n", 0, fence.start()) + 1
        problem = f"{name} has a Markdown code fence ({fence[1]}) at line {line}"
        raise BadInput(problem, f"Remove the {fence[1]} marks, their language name and any text outside them") from None


def refuse_fenced_script(script: str, name: str) -> None:
    """Raise BadInput if JavaScript has a Markdown code fence that cannot be part of a comment or a template string.

    A syntax check does not find the fence, because JavaScript reads the backticks as template strings.
    """
    fence = _CODE_FENCE.search(script)
    if fence is None:
        return
    before = script[: fence.start()]
    if "/*" not in before and "`" not in before:
        refuse_code_fence(script, name)


def pasted_text_fix(text: str) -> str | None:
    """Return advice that names a code fence, a // comment or an invisible character, or None if there is none."""
    # After the first line, an indented fence can be part of a YAML string.
    if found := re.search(r"(?m)(?:^|\A\s+)(```|~~~)", text):
        return f"Remove the Markdown code fence, whose lines start with {found[1]}, and any text outside it"
    if re.search("(?m)^//", text):
        return "Remove the lines that start with //"
    if found := re.search(f"[{UNUSUAL_SPACES}\u00ad\u200b-\u200f\u2060\ufeff]", text):
        character = f"U+{ord(found[0]):04X} ({unicodedata.name(found[0]).lower()})"
        return f"Remove {character} at {_position(text, found.start())}, or replace it with an ordinary space"
    return None


def _json_fix(text: str, position: int) -> str:
    found = text[position : position + 1]
    around = text[max(position - 200, 0) : position].rstrip()[-1:] + text[position : position + 200]
    if any(trailing in "".join(around.split())[:3] for trailing in (",]", ",}")):
        return "Remove the comma before the closing bracket"
    if found in ("/", "#"):
        return "Remove the comment. JSON does not allow comments"
    if found in ("'", "‘", "’", "“", "”"):
        return 'Use straight double quotes (") around keys and strings'
    fix = None if found.isascii() else pasted_text_fix(text)
    return fix or "Correct the syntax at that position"


def _normalize(text: str) -> str:
    # A file can end with the terminator of a C string or with the DOS end-of-file character.
    return text.lstrip("\ufeff").rstrip("\0\x1a").replace("\r\n", "\n").replace("\r", "\n")


def _position(text: str, index: int) -> str:
    line, column = text.count("\n", 0, index) + 1, index - text.rfind("\n", 0, index)
    return f"line {line}, column {column}"
