"""The examples of a Hypothesis test depend neither on the run nor on the modules that the process has imported."""

import importlib
import os
import sys

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st


def _examples():
    drawn = []

    @settings(max_examples=20)
    @given(st.lists(st.integers(10**6, 10**7), min_size=20))
    def draw(numbers):
        drawn.append(numbers)

    draw()
    return drawn


@pytest.mark.skipif("CCF_SOAK" in os.environ, reason="a soak run also draws the project's constants")
def test_importing_a_module_does_not_change_the_examples(tmp_path, monkeypatch):
    before = _examples()
    (tmp_path / "unrelated_constants.py").write_text(f"NUMBERS = {list(range(10**6 + 1, 10**6 + 100))}\n")
    monkeypatch.syspath_prepend(tmp_path)
    importlib.import_module("unrelated_constants")
    try:
        assert _examples() == before
    finally:
        del sys.modules["unrelated_constants"]
