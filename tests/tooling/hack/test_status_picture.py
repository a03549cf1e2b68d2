"""The README's picture matches the plugin's current output and loads nothing from the network."""

import re
from xml.etree import ElementTree

from hack import status_picture
from support.docs.pages import ROOT

PICTURE = ROOT / "docs/images/status.svg"


def test_the_picture_is_up_to_date():
    assert status_picture.picture() == PICTURE.read_text(), "run: make docs"


def test_the_picture_shows_a_recovery_and_is_self_contained():
    svg = PICTURE.read_text()
    assert "AwaitingMembers/AcceptService" in "".join(ElementTree.fromstring(svg).itertext())
    assert re.findall(r"\w+://[^\"')]+", svg) == ["http://www.w3.org/2000/svg"]
