"""Parses the durations that are used in specs."""

from __future__ import annotations

import re
from datetime import timedelta
from typing import Any, Self

import durationpy
from pydantic import GetCoreSchemaHandler
from pydantic_core import CoreSchema, core_schema

DURATION_PATTERN = r"^([0-9]+(h|ms|m|s))+$"


class Duration(timedelta):
    """A duration such as `30s`, `10m`, `500ms` or `1h30m`. It serializes to the text that it was parsed from."""

    _written: str

    def __new__(cls, text: str) -> Self:
        """Parse a duration. Raises ValueError if the text is invalid or the duration is too long."""
        # The library also accepts signs, fractions, days and months, but the CRD schema does not.
        if not re.fullmatch(DURATION_PATTERN, text):
            raise ValueError(f"{text!r} is not a duration such as 30s, 10m or 500ms")
        length = durationpy.from_str(text)
        duration = super().__new__(cls, length.days, length.seconds, length.microseconds)
        duration._written = text
        return duration

    def __str__(self) -> str:
        return self._written

    def __reduce__(self) -> tuple[type[Self], tuple[str]]:
        return type(self), (self._written,)

    @classmethod
    def __get_pydantic_core_schema__(cls, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        return core_schema.no_info_after_validator_function(
            cls,
            core_schema.str_schema(pattern=DURATION_PATTERN, max_length=32),
            serialization=core_schema.to_string_ser_schema(when_used="always"),
        )


def milliseconds(length: timedelta) -> int:
    """Return a duration in whole milliseconds.

    CCF's configuration gets durations as `<n>ms`, because its units differ from the spec's, such as `min` for `m`.
    """
    return length // timedelta(milliseconds=1)
