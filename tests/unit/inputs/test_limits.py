import io
import json

import pytest

from ccf_operator.inputs import limits
from ccf_operator.inputs.limits import JSON_DEPTH, JSON_VALUES, Limit, LimitExceeded, load_json, read_file, read_stream
from support.address_space import run_within_1_gb

SMALL = Limit("a test file", 1024, "")


def test_a_file_at_the_limit_is_read_and_a_longer_one_is_refused(tmp_path, monkeypatch, wording) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "file").write_bytes(bytes(1024))
    assert read_file("file", SMALL) == bytes(1024)
    (tmp_path / "file").write_bytes(bytes(1025))
    with pytest.raises(LimitExceeded) as refused:
        read_file("file", SMALL)
    assert str(refused.value) == wording


def test_a_stream_is_read_only_one_byte_past_the_limit() -> None:
    stream = io.BytesIO(bytes(5000))
    with pytest.raises(LimitExceeded):
        read_stream(stream, SMALL, "standard input")
    assert stream.tell() == 1025


@pytest.mark.parametrize(("start", "end"), [("[", "]"), ('{"a":', "}")])
def test_nesting_is_accepted_up_to_the_limit(start: str, end: str) -> None:
    deepest = start * JSON_DEPTH.maximum + '"["' + end * JSON_DEPTH.maximum
    assert load_json(deepest) == json.loads(deepest)
    with pytest.raises(LimitExceeded):
        load_json(start + deepest + end)


def test_brackets_in_strings_and_siblings_are_not_nesting() -> None:
    value = ['\\"' + "[" * 1000, "\\", "{" * 1000, *[[]] * 1000]
    assert load_json(json.dumps(value)) == value


def test_too_many_values_are_refused(monkeypatch) -> None:
    monkeypatch.setattr(limits, "JSON_VALUES", JSON_VALUES._replace(maximum=10))
    assert load_json(json.dumps([","] * 10)) == [","] * 10
    with pytest.raises(LimitExceeded):
        load_json(json.dumps([0] * 11))


def test_a_syntax_error_keeps_its_line_and_column() -> None:
    with pytest.raises(json.JSONDecodeError) as refused:
        load_json("[" + "[]," * 1000 + "\n  ?]")
    assert (refused.value.lineno, refused.value.colno) == (2, 3)


@pytest.mark.linux
def test_json_of_the_largest_size_fits_in_1_gb() -> None:
    """One emoji makes Python store every character of a text in four bytes."""
    code = """
from ccf_operator.inputs.limits import PROPOSAL, load_json
print(len(load_json('["😀'.encode() + b"a" * (PROPOSAL.maximum - 8) + b'"]')))
"""
    assert run_within_1_gb(code) == "1"
