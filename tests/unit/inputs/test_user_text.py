import contextlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.inputs.user_text import BadInput, decode_text, parse_json
from support.cli.saved_forms import saved_text, seeded

TEXT = st.text(st.sampled_from('ab {}"\n\téü€ж一\U0001f600'), max_size=40)


@seeded
@given(st.data(), st.sampled_from("/{\n e"), TEXT)
def test_every_encoding_and_line_ending_gives_the_same_text(data, first, rest):
    assert decode_text(data.draw(saved_text(first + rest)), "a.js") == first + rest


def test_utf16_that_kubectl_stored_as_a_string_is_decoded():
    assert decode_text("let a;\r\n".encode("utf-16-le").decode(), "a.js") == "let a;\n"


@pytest.mark.parametrize("text", ["let a;\n", "let ab;\n"])
@pytest.mark.parametrize("end", [b"\0", b"\0" * 100, b"\x1a"])
def test_a_terminator_is_ignored(text, end):
    assert decode_text(text.encode() + end, "a.js") == text


@pytest.mark.parametrize(
    ("content", "position"),
    [
        pytest.param("// a\r\n// Zoë\r\n".encode("latin-1"), "line 2, column 6", id="Latin-1"),
        pytest.param("ab\n".encode("utf-16") + b"\n", "line 2, column 1", id="truncated UTF-16"),
        pytest.param(b"some longer text\0 with a NUL", "line 1, column 17", id="NUL"),
    ],
)
def test_undecodable_text_is_refused_with_its_position(content, position, wording):
    with pytest.raises(BadInput, match=rf"a\.js .*{position}") as refused:
        decode_text(content, "a.js")
    assert str(refused.value) == wording


@pytest.mark.parametrize(
    ("text", "fact"),
    [
        pytest.param('{"a": [1,\n 2,]}', "line 2, column [34]", id="trailing comma"),
        pytest.param('{\n// note\n"a": 1}', "line 2, column 1", id="comment"),
        pytest.param("{“a”: 1}", "line 1, column 2", id="curly quotes"),
        pytest.param('{"a": 1, "a": 2}', '"a"', id="duplicate key"),
        pytest.param("[NaN]", "NaN", id="NaN"),
        pytest.param("[1e999]", "1e999", id="infinite"),
        pytest.param("9" * 5000, "digits", id="long integer"),
        pytest.param("[" * 100_000, "200 levels", id="deep"),
        pytest.param(" \n", "empty", id="empty"),
    ],
)
def test_invalid_json_is_refused(text, fact, wording):
    with pytest.raises(BadInput, match=rf"p\.json .*{fact}") as refused:
        parse_json(text, "p.json")
    assert refused.value.fix == wording


@seeded
@given(st.binary(max_size=30))
def test_any_bytes_give_clean_text_or_a_refusal(content):
    with contextlib.suppress(BadInput):
        text = decode_text(content, "file")
        assert not {"\r", "\0"} & set(text)
        parse_json(text, "file")
