"""The base of every API model: camelCase on the wire, snake_case in Python, unknown fields refused."""

from __future__ import annotations

from datetime import UTC, datetime
from enum import StrEnum
from typing import TYPE_CHECKING, Annotated, Any, Self, TypeVar

from pydantic import BaseModel, ConfigDict, Field, PlainSerializer, PlainValidator, WithJsonSchema
from pydantic.alias_generators import to_camel

from ccf_operator.model.txid import TxID

T = TypeVar("T")

Internal = Annotated[T, Field(json_schema_extra={"internal": True})]
"""Marks a status field, and every field below it, as the operator's bookkeeping that users should not rely on.

It changes only the descriptions in the CRD and the reference page. The stored format must still stay compatible. Do not
mark a field that the docs, a printer column or a health check tells users to read.
"""


def _to_wire(moment: datetime) -> str:
    return moment.astimezone(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


Moment = Annotated[datetime, PlainSerializer(_to_wire, return_type=str, when_used="json")]
"""A point in time, UTC, RFC 3339 with milliseconds on the wire."""


class MalformedTxID(TxID):
    """What stands where a TxID should, and is none. It comes before every TxID, and is written as it was read.

    Somebody has edited it in: a status with one is out of date, not unreadable, so that it can be rebuilt.
    """

    text: str = ""

    def __str__(self) -> str:
        return self.text


def _read_tx_id(said: object) -> TxID:
    if isinstance(said, TxID):
        return said
    if not isinstance(said, str):
        raise ValueError(f"not a transaction id (view.seqno): {said!r}")
    try:
        return TxID.parse(said)
    except ValueError:
        malformed = MalformedTxID(0, 0)
        malformed.text = said
        return malformed


RecordedTxID = Annotated[
    TxID, PlainValidator(_read_tx_id), PlainSerializer(str, return_type=str), WithJsonSchema({"type": "string"})
]
"""A TxID, `view.seqno` on the wire; one that does not read is a MalformedTxID."""


class OpenEnum(StrEnum):
    """Words of a status of which another version of the operator may know more: what is unknown is read as OTHER."""

    @classmethod
    def _missing_(cls, value: object) -> Self:
        return cls["OTHER"]


class ApiModel(BaseModel):
    """A part of the API object."""

    model_config = ConfigDict(
        alias_generator=to_camel,
        populate_by_name=True,
        extra="forbid",
        use_enum_values=False,
    )


class StatusModel(ApiModel):
    """A part of the status; fields of a newer operator are ignored, so that a rollback can read them."""

    model_config = ConfigDict(extra="ignore", validate_assignment=True)

    if not TYPE_CHECKING:  # for mypy, a class with this method has every attribute

        def __setattr__(self, name: str, value: Any) -> None:
            """Validate what changes only: most of what a pass writes is what was there."""
            known = self.__dict__.get(name, self)
            if known is value:
                return
            is_plain = type(value) in (str, int) or (type(value) is list and not value)
            if not (is_plain and type(known) is type(value) and known == value):
                super().__setattr__(name, value)
