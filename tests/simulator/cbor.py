"""The subset of CBOR that COSE messages and receipts need: definite lengths and no floats."""

from typing import Any


class Malformed(ValueError):
    """The bytes are not valid in this subset of CBOR."""


class Tagged(tuple[int, Any]):
    """A tag and its content."""


def encode(value: object) -> bytes:
    match value:
        case None:
            return b"\xf6"
        case bool():
            return b"\xf5" if value else b"\xf4"
        case int():
            return _head(0, value) if value >= 0 else _head(1, -1 - value)
        case bytes():
            return _head(2, len(value)) + value
        case str():
            return _head(3, len(value.encode())) + value.encode()
        case Tagged():
            return _head(6, value[0]) + encode(value[1])
        case list():
            return _head(4, len(value)) + b"".join(encode(item) for item in value)
        case dict():
            return _head(5, len(value)) + b"".join(encode(key) + encode(item) for key, item in value.items())
    raise TypeError(f"no CBOR for {type(value).__name__}")


def _head(major: int, argument: int) -> bytes:
    start = major << 5
    if argument < 24:
        return bytes((start | argument,))
    for code, size in ((24, 1), (25, 2), (26, 4), (27, 8)):
        if argument < 1 << (8 * size):
            return bytes((start | code,)) + argument.to_bytes(size, "big")
    raise ValueError(f"{argument} is too large for CBOR")


def decode(raw: bytes) -> Any:
    """Decode exactly one item. Raise Malformed if it is invalid or is followed by more bytes."""
    value, end = _item(raw, 0)
    if end != len(raw):
        raise Malformed("trailing bytes")
    return value


def _item(raw: bytes, at: int, depth: int = 0) -> tuple[Any, int]:
    """Decode the item at offset `at`. Return it and the offset of the next item."""
    if at >= len(raw) or depth > 16:
        raise Malformed("truncated, or too deep")
    major, short = raw[at] >> 5, raw[at] & 31
    at += 1
    if short < 24:
        number = short
    elif short < 28:
        width = 1 << (short - 24)
        if at + width > len(raw):
            raise Malformed("truncated")
        number, at = int.from_bytes(raw[at : at + width], "big"), at + width
    else:
        raise Malformed("indefinite length")
    if major == 0:
        return number, at
    if major == 1:
        return -1 - number, at
    if major in (2, 3):
        if at + number > len(raw):
            raise Malformed("truncated")
        content = raw[at : at + number]
        if major == 2:
            return content, at + number
        try:
            return content.decode(), at + number
        except UnicodeDecodeError as error:
            raise Malformed("text is not UTF-8") from error
    if major == 4:
        items = []
        for _ in range(number):
            item, at = _item(raw, at, depth + 1)
            items.append(item)
        return items, at
    if major == 5:
        pairs = {}
        for _ in range(number):
            key, at = _item(raw, at, depth + 1)
            value, at = _item(raw, at, depth + 1)
            if not isinstance(key, int | str | bytes) or key in pairs:
                raise Malformed("a map key is repeated or of no simple kind")
            pairs[key] = value
        return pairs, at
    if major == 6:
        content, at = _item(raw, at, depth + 1)
        return Tagged((number, content)), at
    simple = {20: False, 21: True, 22: None, 23: None}
    if number not in simple or short >= 24:
        raise Malformed("unsupported simple value")
    return simple[number], at
