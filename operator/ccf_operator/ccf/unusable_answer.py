"""Describes a node's response that the operator could not use, as data that is safe to put in a status."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from ccf_operator.inputs.limits import load_json
from ccf_operator.model.text import printable_line

LONGEST_ENDPOINT, LONGEST_CODE, LONGEST_MESSAGE = 200, 64, 200
"""Limits in characters. A node supplies the code, the message and the IDs in an endpoint."""


@dataclass(frozen=True)
class UnusableAnswer:
    """An error response, an unreadable body, an unknown value, or a request that the node left unanswered.

    Some of these are normal for a node that is starting. `domain.nodes.unexpected_answers` decides which.
    """

    endpoint: str
    """The method and the path, such as `GET /node/state`."""
    status: int | None
    """The HTTP status code, or None if no response was received."""
    code: str
    """CCF's error code, such as `FrontendNotOpen`, or empty if there is none."""
    message: str

    @classmethod
    def of(cls, endpoint: str, status: int | None, message: str, code: str = "") -> Self:
        """Create an answer whose text is bounded and printable."""
        return cls(
            printable_line(endpoint, LONGEST_ENDPOINT),
            status,
            printable_line(code, LONGEST_CODE),
            printable_line(message, LONGEST_MESSAGE),
        )

    @classmethod
    def error(cls, endpoint: str, status: int, body: bytes) -> Self:
        """Read CCF's error object from a response. Any other body becomes the message."""
        try:
            parsed = load_json(body)
        except ValueError:
            parsed = None
        match parsed:
            case {"error": {"code": str(code), "message": str(message)}}:
                return cls.of(endpoint, status, message, code)
        return cls.of(endpoint, status, body[: 4 * LONGEST_MESSAGE].decode(errors="replace"))

    @classmethod
    def unreadable(cls, endpoint: str, status: int | None, problem: Exception) -> Self:
        """Describe a response whose body the operator cannot parse."""
        return cls.of(endpoint, status, f"the operator cannot read the response: {problem}")

    @classmethod
    def unknown_value(cls, endpoint: str, field: str, value: str) -> Self:
        """Describe a successful response with an enum value that this operator does not know."""
        return cls.of(endpoint, 200, f'the operator does not know the {field} "{value}"')

    def __str__(self) -> str:
        status = f"{self.status} {self.code}".strip() if self.status is not None else ""
        return ": ".join(filter(None, (self.endpoint, status, self.message)))


class RequestFailed(Exception):
    """A request to a node failed. `answer` is None if the request was never sent."""

    def __init__(self, cause: UnusableAnswer | str) -> None:
        super().__init__(str(cause))
        self.answer = cause if isinstance(cause, UnusableAnswer) else None
