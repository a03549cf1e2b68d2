"""Finds the patterns in `acceptedEndpoints` that CCF cannot compile. A node with one fails every request on every port.

CCF uses the ECMAScript grammar of libstdc++'s `std::regex`. The API server has already compiled each pattern with RE2,
so this module omits what RE2 lacks, such as lookaheads. `SYNTAX` and `ONLY_RE2` are valid in both Python and CEL.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from ccf_operator.api.ccf_settings import ExtraInterface

_HEX = r"\\x[0-9a-fA-F]{2}"
_CLASS = r"\\[dswDSW]|\[:(?:alnum|alpha|blank|cntrl|digit|graph|lower|print|punct|space|upper|xdigit):\]|\[=[a-zA-Z]=\]"
_MEMBER = rf"[.:=]|\[+-|\[*(?:[^]\[\\.:=-]|{_HEX}|\\[^1-9cuxBdswDSW]|\[\.[a-zA-Z]\.\])"
_CLASSES = rf"(?:\[*(?:{_CLASS}))*"
_SET = rf"\[(?:-|{_CLASSES}(?:{_MEMBER}))*{_CLASSES}(?:-|\[*)\]"
"""A hyphen can follow a class only at the end of a set. Inside a set, `[.`, `[:` and `[=` start a name."""
_REPEATABLE = rf"[^\[\\(|^$*+?{{]|{_HEX}|\\[^1-9cuxbB]|{_SET}"
_UNREPEATABLE = r"\((?:\?:)?|[|^$]|\\[bB]"
_QUANTIFIER = r"[*+?]|\{[0-9]+(?:,[0-9]*)?\}"

SYNTAX = rf"(?:(?:{_REPEATABLE})(?:{_QUANTIFIER})*|{_UNREPEATABLE})*"
"""Matches what CCF can parse, but checks neither the nesting of groups nor the order of ranges."""
_RANGE_BEYOND_ASCII = r"\[\^?(?:-?(?:[^]\\-]|\\x..|\\[^x]))*(?:[ -,.-Z_-~]|\\x[0-7].)-(?:[^\x00-\x7f]|\\x[89a-fA-F])"
ONLY_RE2 = rf"(?:^|[^\\])(?:\\\\)*(?:\\[ApPQz]|{_RANGE_BEYOND_ASCII})"
"""Finds an escape that CCF reads as a plain letter, or a range that is reversed for CCF because bytes are signed."""
FIX = (
    r"Escape the braces of a path parameter, as in /app/accounts/\{id\}. Put a hyphen last in a set, as in [\w.-]. "
    r"Do not repeat ^ or $. Do not use \A, \z, \p, \Q, [:word:], octal escapes or ranges beyond ASCII."
)

_MAX_STATES = 99_800
"""libstdc++ allows 100,000. The operator joins an interface's patterns, and adds the endpoints that it closes."""
_TOKEN = re.compile(f"{_REPEATABLE}|{_UNREPEATABLE}|{_QUANTIFIER}")
_CHARACTER = rf"{_HEX}|\[\..\.\]|\\.|."
_SET_ITEM = re.compile(rf"{_CLASS}|({_CHARACTER})(?:-({_CLASS}|{_CHARACTER}))?", re.DOTALL)
_CONTROLS = {r"\0": "\0", r"\b": "\b", r"\f": "\f", r"\n": "\n", r"\r": "\r", r"\t": "\t", r"\v": "\v"}


def unusable_patterns(patterns: Sequence[str]) -> dict[int, str]:
    """Return the indexes of the patterns to omit from one interface, each with the cause and the fix."""
    problems = {}
    states = 0
    for index, pattern in enumerate(patterns):
        try:
            states += _count_states(pattern, _MAX_STATES - states)
        except ValueError as error:
            problems[index] = str(error)
    return problems


def pattern_problems(interfaces: Sequence[ExtraInterface]) -> Iterator[str]:
    """Yield a message for each pattern that CCF cannot compile."""
    for position, interface in enumerate(interfaces):
        for index, problem in unusable_patterns(interface.accepted_endpoints or ()).items():
            field = f"spec.extraInterfaces[{position}].acceptedEndpoints[{index}]"
            yield f"CCF cannot compile {field}, so new nodes omit that pattern. {problem}"


def _count_states(pattern: str, limit: int) -> int:
    """Return an upper bound for the states of the compiled pattern. Raises ValueError if it is invalid or too large."""
    parsed = re.match(SYNTAX, pattern)  # `fullmatch` would backtrack exponentially over sets such as [a-].
    if parsed is None or parsed.end() < len(pattern):
        raise ValueError(FIX)
    states = 3
    operand_start = states
    group_starts = []
    for token in _TOKEN.findall(pattern.encode().decode("latin-1")):  # CCF reads bytes.
        if token.startswith("{"):
            counts = [int(count) for count in re.findall("[0-9]+", token)]
            if counts != sorted(counts):
                raise ValueError(f"Put the lower count of {token} first.")
            states += (states - operand_start + ("," in token)) * (counts[-1] + token.endswith(",}"))
        elif token.startswith("("):
            group_starts.append(states)
        elif token == ")":
            if not group_starts:
                raise ValueError("Escape the parenthesis that closes no group.")
            operand_start = group_starts.pop()
        elif token not in "*+?":
            operand_start = states
        if token.startswith("["):
            _check_ranges(token[1:-1].removeprefix("^"))
        states += {"|": 4, "?": 3, "{": 3, "(": 2}.get(token[0], 1)
    if group_starts:
        raise ValueError("Close each group.")
    if states > limit:
        raise ValueError("The counts in the interface's patterns are too large. Replace them with * or +.")
    return states


def _check_ranges(members: str) -> None:
    for first, last in _SET_ITEM.findall(members):
        ends_with_name = re.match(rf"{_CLASS}|\[\.", last)
        if ends_with_name or (last and _signed_byte(first) > _signed_byte(last)):
            raise ValueError("Use ranges from a lower to a higher ASCII character, such as [a-z].")


def _signed_byte(character: str) -> int:
    if character.startswith(r"\x"):
        return int.from_bytes(bytes.fromhex(character[2:]), signed=True)
    plain = _CONTROLS.get(character, character.removesuffix(".]")[-1])
    return int.from_bytes(plain.encode("latin-1"), signed=True)
