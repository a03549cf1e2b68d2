import sys

import pytest
from rich.table import Table
from rich.text import Text

from ccf_operator.ccf.governance.action_descriptions import describe_action
from ccf_operator.cli.display.output import marked
from ccf_operator.cli.display.terminal import console, error_console, escape_controls, plain


def test_control_characters_are_replaced_with_symbols() -> None:
    assert escape_controls("\x1b[2K\rfine\x9b1A\u202e") == "␛[2K␍fine\ufffd1A\ufffd"
    assert escape_controls("two\n\tlines, grün ✓ …") == "two\n\tlines, grün ✓ …"


def test_untrusted_text_cannot_control_the_terminal(capsys: pytest.CaptureFixture[str]) -> None:
    words = "renew the certificates of all nodes, valid from x\x1b[1A\x1b[2K- make a snapshot"
    grid = Table.grid()
    grid.add_row(words)
    console().print(marked("-", words), grid, Text(words))
    error_console().print(f"error: {words}", style="bad", soft_wrap=True)
    output = capsys.readouterr()
    assert " ".join(output.out.split()).count("␛[1A␛[2K- make a snapshot") == 3
    assert "\x1b" not in output.out + output.err


def test_styles_are_not_escaped(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    console().print(Text("Running", style="good"))
    assert "\x1b[32mRunning\x1b[0m" in capsys.readouterr().out


def luminance(red: int, green: int, blue: int) -> float:
    """Return the relative luminance of a colour from 0 to 1, as WCAG 2 defines it."""
    parts = [part / 255 for part in (red, green, blue)]
    linear = [part / 12.92 if part <= 0.03928 else ((part + 0.055) / 1.055) ** 2.4 for part in parts]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


@pytest.mark.parametrize("background", [(255, 255, 255), (0, 0, 0), (30, 30, 30)])
@pytest.mark.parametrize("style", ["good", "warn", "bad", "ask", "busy"])
def test_colours_are_readable_on_light_and_dark_backgrounds(style: str, background: tuple[int, int, int]) -> None:
    colour = plain().get_style(style).color
    assert colour is not None
    light, dark = sorted((luminance(*colour.get_truecolor()), luminance(*background)), reverse=True)
    assert (light + 0.05) / (dark + 0.05) >= 3.5


def test_a_truncated_action_reports_the_omitted_length(wording) -> None:
    output = describe_action({"name": "odd", "args": {"a": "z" * 1000}}, {})
    assert "709" in output, "how many characters are left out"
    assert output.rpartition("zz")[2] == wording
    assert describe_action({"name": "odd", "args": {"a": "b"}}, {}) == 'odd {"a": "b"}'
    assert plain().color_system is None
