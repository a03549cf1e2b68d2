"""A policy keeps its meaning if an editor or a web page changes its white space."""

import json

import pytest
import yaml

from ccf_operator.attestation.policy import parse_policy
from ccf_operator.inputs.user_text import BadInput
from support.attestation.generated import POLICY

FORMS = {
    "JSON with tabs": json.dumps(yaml.load(POLICY, yaml.BaseLoader), indent="\t"),
    "no-break spaces": POLICY.replace(" ", "\u00a0"),
    "tabs before comments": POLICY.replace("\n", "\t# a\n\t# b\n"),
}


@pytest.mark.parametrize("text", FORMS.values(), ids=FORMS)
def test_other_white_space_gives_the_same_policy(text):
    assert parse_policy(text.encode(), "policy") == parse_policy(POLICY.encode(), "policy")


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("\u200b" + POLICY, "zero width space"),
        ("minimumTcb:\n\tMilan: {}", "indent with spaces"),
        (f"```yaml\n{POLICY}```", "start with ```"),
    ],
)
def test_refusal_names_the_character(text, cause):
    with pytest.raises(BadInput, match=cause):
        parse_policy(text.encode(), "policy")
