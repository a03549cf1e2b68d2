"""Loads the recorded responses of real CCF nodes, and compares status, headers, keys, types and enum values."""

import json
import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from simulator.versions import Version

FIXTURES = Path(__file__).parents[1] / "fixtures/ccf"
RELEASES = FIXTURES / "releases"
ANSWERS, ENDINGS, FILES = "answers.json", "endings.json", "files"
"""What `record.py` writes into the directory of each release."""
RELEASED = sorted((path.parent.name for path in RELEASES.glob(f"*/{ANSWERS}")), key=Version.parse)
_ID = re.compile(r"[0-9a-f]{64}")
_FORMS = (
    (re.compile(r"-----BEGIN [A-Z ]+-----.*?-----END [A-Z ]+-----\n", re.DOTALL), "<PEM>"),
    (_ID, "<id>"),
    (re.compile(r"\d+\.\d+\.\d+\.\d+:\d+"), "<address>"),
    (re.compile(r"\b\d+\.\d+\b"), "<txid>"),
    (re.compile(r"\b\d{10}\b"), "<time>"),
)
_BASE64 = re.compile(r"[A-Za-z0-9+/]{40,}={0,2}")


@dataclass(frozen=True)
class RecordedRequest:
    """A request, with its node and its moment in the scenario. `nth` distinguishes repeated requests."""

    moment: str
    node: str
    interface: str
    method: str
    path: str  # ids replaced
    nth: int = 0

    def __str__(self) -> str:
        ordinal = f" #{self.nth}" if self.nth else ""
        return f"{self.moment} | {self.node} | {self.interface} | {self.method} {self.path}{ordinal}"


@dataclass(frozen=True)
class Answer:
    """A response. `error` is set if no TLS session was established."""

    status: int | None
    headers: Mapping[str, str] | None
    body: Any
    error: str | None = None

    def shape(self) -> Any:
        """Return a form that is equal for responses that differ only in variable values."""
        headers = None if self.headers is None else {key: shape(value) for key, value in sorted(self.headers.items())}
        return {"status": self.status, "headers": headers, "body": shape(self.body), "error": self.error}


def shape(value: Any) -> Any:
    """Replace numbers, IDs, addresses, certificates and similar values with placeholders, and ignore list order."""
    if isinstance(value, bool) or value is None:
        return value
    if isinstance(value, (int, float)):
        return "<number>"
    if isinstance(value, str):
        return _text(value)
    if isinstance(value, list):
        return sorted((shape(one) for one in value), key=repr)
    keyed_by_id = value and all(_ID.fullmatch(key) for key in value)
    if keyed_by_id:
        return {"<id>": sorted((shape(one) for one in value.values()), key=repr)}
    return {key: shape(one) for key, one in sorted(value.items())}


def _text(value: str) -> str:
    for form, name in _FORMS:
        value = form.sub(name, value)
    return "<base64>" if _BASE64.fullmatch(value) else value


def normal_path(path: str) -> str:
    return _ID.sub("<id>", path)


class RequestCounter:
    """Numbers repeated requests."""

    def __init__(self) -> None:
        self._seen: Counter[RecordedRequest] = Counter()

    def question(self, moment: str, node: str, interface: str, method: str, path: str) -> RecordedRequest:
        plain = RecordedRequest(moment, node, interface, method, normal_path(path))
        self._seen[plain] += 1
        return RecordedRequest(moment, node, interface, method, plain.path, self._seen[plain] - 1)


def load(version: str) -> dict[RecordedRequest, Answer]:
    recorded = {}
    counted = RequestCounter()
    for one in json.loads((RELEASES / version / ANSWERS).read_text()):
        question = counted.question(one["moment"], one["node"], one["interface"], one["method"], one["path"])
        recorded[question] = _answer(one["answer"])
    return recorded


def save(answers: Mapping[RecordedRequest, Answer], path: Path) -> None:
    """Write one request on each line, so that two recordings are easy to compare."""
    lines = []
    for question, answer in answers.items():
        request = {key: value for key, value in asdict(question).items() if key != "nth"}
        response = {"status": answer.status, "headers": answer.headers, "body": answer.body}
        lines.append(json.dumps({**request, "answer": {"error": answer.error} if answer.error else response}))
    path.write_text("[\n" + ",\n".join(lines) + "\n]\n")


def _answer(raw: Mapping[str, Any]) -> Answer:
    if "error" in raw:
        return Answer(None, None, None, _tls_failure(raw["error"]))
    return Answer(raw["status"], raw.get("headers"), raw["body"])


def _tls_failure(text: str) -> str:
    if "All connection attempts failed" in text:
        return "connection refused"
    ends = ("UNEXPECTED_EOF", "EndOfStream")
    return "end of file in the handshake" if any(words in text for words in ends) else text


def answer_from_error(error: Exception) -> Answer:
    """Return the Answer that represents a client exception."""
    return Answer(None, None, None, _tls_failure(f"{error!r} {error.__cause__!r}"))
