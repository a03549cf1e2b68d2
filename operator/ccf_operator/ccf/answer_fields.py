"""Field types for the dataclasses that pydantic fills from CCF's answers.

Each type validates one JSON value. None of them converts between JSON types, so `true` and `"1"` are not integers. A
null is the same as an absent key. The types apply only in `response_parsing.parse`, not when code calls a constructor.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, TypeVar

from pydantic import AfterValidator, BeforeValidator, Field, StrictBool, StrictInt, ValidateAs
from pydantic_core import PydanticCustomError

from ccf_operator.model.identity import BadCertificate, key_fingerprint
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID

T = TypeVar("T")

LONGEST_WORD = 100


def key(name: str) -> Any:
    """Return an annotation that makes pydantic fill a field from the JSON key `name` instead of its own name."""
    return Field(validation_alias=name)


def text_or(default: str) -> BeforeValidator:
    """Read a null or an empty string as `default`."""
    return BeforeValidator(lambda value: default if value in (None, "") else value)


def _null_as(default: object) -> BeforeValidator:
    return BeforeValidator(lambda value: default if value is None else value)


def _tx_id(text: str) -> TxID:
    try:
        return TxID.parse(text)
    except ValueError:
        raise PydanticCustomError("content", "is not a transaction id (view.seqno)") from None


def _public_key(pem: str) -> str:
    try:
        return key_fingerprint(pem)
    except BadCertificate:
        raise PydanticCustomError("content", "is not a PEM certificate with a supported public key") from None


OrNone = Annotated[T | None, Field(default=None)]
"""None if the key is absent or null."""

OrEmpty = Annotated[Mapping[str, T], Field(default_factory=dict), _null_as({})]
"""An object with arbitrary keys. It is empty if the key is absent or null."""

Flag = Annotated[StrictBool, Field(default=False), _null_as(False)]
"""False if the key is absent or null."""

IntOrZero = Annotated[StrictInt, Field(default=0), _null_as(0)]
"""Zero if the key is absent or null."""

Count = Annotated[StrictInt, Field(ge=0, lt=2**63)]
"""A number that the status stores. The API server rejects a status with a number that does not fit an int64."""

Word = Annotated[str, AfterValidator(lambda text: printable_line(text, LONGEST_WORD))]
"""A short string from a node, made printable and cut to `LONGEST_WORD` characters so that the status can show it.

The values that CCF really sends are already short and printable, so they do not change.
"""

TransactionID = Annotated[TxID, ValidateAs(str, _tx_id)]

PublicKey = Annotated[str, AfterValidator(_public_key)]
"""A field whose JSON value is a PEM certificate, and which holds the fingerprint of that certificate's public key."""
