import pytest


@pytest.fixture(autouse=True)
def _terminal_width(monkeypatch: pytest.MonkeyPatch) -> None:
    """The golden files hold output that is 80 columns wide, whichever terminal runs the tests."""
    monkeypatch.setenv("COLUMNS", "80")
