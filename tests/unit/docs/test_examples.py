"""The examples name the newest release of CCF, and the example image matches the defaults of the spec."""

import re

import pytest

from ccf_operator.ccf.versions.releases import NEWEST
from support.docs.pages import ROOT
from support.domain.given import spec

DOCKERFILE = "examples/ccf-image/Dockerfile"


@pytest.mark.parametrize(
    "file", ["examples/minimal.yaml", "examples/bank.yaml", DOCKERFILE, "docs/get-started/build-a-ccf-image.md"]
)
def test_the_newest_release_is_named(file: str) -> None:
    assert set(re.findall(r"\b\d\.\d+\.\d+\b", (ROOT / file).read_text())) == {str(NEWEST)}


def test_the_image_has_the_default_command() -> None:
    assert re.findall(r"^COPY .* (\S+)$", (ROOT / DOCKERFILE).read_text(), re.MULTILINE) == spec().command
