from __future__ import annotations

import pytest

from e2e.demo.setup import describe_ccf
from simulator.versions import DEFAULT


@pytest.mark.parametrize(
    ("variables", "named", "simulated"),
    [
        ({}, str(DEFAULT), True),
        ({"CCF_IMAGE": "", "CCF_VERSION": ""}, str(DEFAULT), True),
        ({"CCF_VERSION": "6.0.28"}, "6.0.28", True),
        ({"CCF_IMAGE": "registry.example/app:1"}, "registry.example/app:1", False),
    ],
)
def test_the_demo_says_which_ccf_it_runs(variables, named, simulated) -> None:
    text = describe_ccf(variables)
    assert named in text
    assert ("simulated" in text) is simulated
