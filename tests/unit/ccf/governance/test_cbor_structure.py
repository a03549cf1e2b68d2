import cbor2
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ccf_operator.ccf.governance.cose import decode
from ccf_operator.inputs.limits import CBOR_DEPTH, CBOR_VALUES, LimitExceeded

SCALARS = st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.binary() | st.text("aé")
VALUES = st.recursive(SCALARS, lambda inner: st.lists(inner) | st.dictionaries(st.integers(), inner), max_leaves=10)


@settings(derandomize=True, deadline=None, max_examples=50)
@given(VALUES)
def test_exactly_one_complete_value_is_decoded(value) -> None:
    encoded = cbor2.dumps(value)
    assert decode(encoded) == value
    for other in (encoded[:-1], encoded + b"\0"):
        with pytest.raises(ValueError, match=r"incomplete|follows"):
            decode(other)


def test_indefinite_lengths_are_decoded() -> None:
    assert decode(bytes.fromhex("bf 01 9f 5f 4161 4162 ff 80 ff ff")) == {1: [b"ab", []]}


@pytest.mark.parametrize("level", [b"\x81", b"\x9f", b"\xa1\0", b"\xd2"], ids=["array", "indefinite", "map", "tag"])
def test_deep_nesting_is_refused(level: bytes) -> None:
    with pytest.raises(LimitExceeded):
        decode(level * (CBOR_DEPTH.maximum + 1) + b"\0")


def test_nesting_at_the_limit_is_decoded() -> None:
    assert decode(b"\x81" * CBOR_DEPTH.maximum + b"\0")


def test_too_many_values_are_refused() -> None:
    with pytest.raises(LimitExceeded):
        decode(cbor2.dumps([0] * CBOR_VALUES.maximum))


@pytest.mark.parametrize(
    "encoded",
    ["d81c 81 d81d00", "d823 6128", "c5 82 1b7fffffffffffffff 01", "81 ff", "5b 7fffffffffffffff", "1c"],
    ids=["cycle", "regular expression", "huge exponent", "break", "huge length", "reserved"],
)
def test_evaluated_tags_and_malformed_values_are_refused(encoded: str) -> None:
    with pytest.raises(ValueError, match="CBOR"):
        decode(bytes.fromhex(encoded))
