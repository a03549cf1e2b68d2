import json

import pytest

from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.agent.settings import Mode
from ccf_operator.attestation.policy import parse_policy
from ccf_operator.inputs import kubectl_yaml, limits
from ccf_operator.inputs.user_text import BadInput
from support.docs.pages import ROOT

ATTESTATION = {"acceptVirtual": True, "hostData": ["12" * 32]}
SMALLEST = f"attestation: {json.dumps(ATTESTATION)}\nmode: Act\n"


def parse(text, encoding="utf-8"):
    return parse_agent_policy(text.encode(encoding), "policy.yaml")


def test_the_defaults_are_cautious():
    policy = parse(SMALLEST)
    assert (policy.mode, policy.old_service_down_for, policy.poll_interval) == (Mode.ACT, 120, 1)
    assert (policy.other_urls, policy.accept_minority_threshold) == ((), False)
    assert policy.attestation == parse_policy(json.dumps(ATTESTATION).encode(), "the plugin's policy")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_every_key_is_read(encoding):
    document = {
        "mode": "Observe",
        "oldServiceDownFor": "0s",
        "pollInterval": "1m500ms",
        "otherUrls": ["https://a.example:8080/", "https://a.example:8080", "https://b.example"],
        "acceptMinorityThreshold": True,
        "attestation": ATTESTATION,
    }
    policy = parse(json.dumps(document), encoding)
    assert (policy.mode, policy.old_service_down_for, policy.poll_interval) == (Mode.OBSERVE, 0, 60.5)
    assert policy.other_urls == ("https://a.example:8080", "https://b.example")
    assert policy.accept_minority_threshold


@pytest.mark.parametrize("spell", [str.lower, str.title, str.upper])
@pytest.mark.parametrize("word", ["true", "yes", "y", "on", "false", "no", "n", "off"])
def test_a_boolean_has_the_same_meaning_as_in_a_manifest(word, spell):
    line = f"acceptMinorityThreshold: {spell(word)}"
    [manifest] = kubectl_yaml.load_all(line)
    assert parse(SMALLEST + line).accept_minority_threshold is manifest["acceptMinorityThreshold"]


def test_the_attestation_policy_accepts_the_same_booleans():
    assert parse(SMALLEST.replace("true", "TRUE")) == parse(SMALLEST)


@pytest.mark.parametrize(("value", "expected"), [('"true"', True), ("'false'", False)])
def test_true_and_false_can_be_quoted(value, expected):
    assert parse(f"{SMALLEST}acceptMinorityThreshold: {value}").accept_minority_threshold is expected


def test_an_empty_list_of_urls_is_allowed():
    assert parse(f"{SMALLEST}otherUrls: []").other_urls == ()


BAD_LINES = [
    "mode: Observe",
    "oldServiceDownfor: 2m",
    "oldServiceDownFor: 120",
    "oldServiceDownFor: -1s",
    "oldServiceDownFor:",
    f"oldServiceDownFor: {'9' * 400}h",
    "pollInterval: 0s",
    "pollInterval: 2h",
    "pollInterval: [5s]",
    "acceptMinorityThreshold: 'yes'",
    "acceptMinorityThreshold: tRUE",
    "acceptMinorityThreshold: 1",
    "acceptMinorityThreshold:",
    "acceptMinorityThreshold: [true]",
    "acceptLoss: true",
    "acceptLoss: {}",
    "acceptLoss: {maxTransactions: -1}",
    "siteUrls: [http://west.example]",
    "otherUrls: https://a.example",
    "otherUrls: [http://a.example]",
    "otherUrls: ['https://user:password@a.example']",
    f"otherUrls: [{'https://a.example, ' * 17}]",
    "pollInterval: !!str 5s",
]


def test_a_bad_value_is_refused_with_its_line(wording):
    messages = {}
    for line in BAD_LINES:
        with pytest.raises(BadInput, match=r"policy\.yaml, line 3: ") as refusal:
            parse(SMALLEST + line)
        messages[line[:50]] = str(refusal.value)
    assert messages == wording


@pytest.mark.parametrize(
    "text",
    [
        "",
        "mode: Act",
        SMALLEST.replace("mode: Act", ""),
        SMALLEST.replace("Act", "act"),
        SMALLEST.replace("acceptVirtual", "acceptvirtual"),
        SMALLEST.replace("true", "false"),
        json.dumps(ATTESTATION),
        f"{SMALLEST}---\n{SMALLEST}",
        SMALLEST + "#" * limits.AGENT_POLICY.maximum,
    ],
    ids=lambda text: str(len(text)),
)
def test_an_incomplete_or_ambiguous_policy_is_refused(text):
    with pytest.raises(BadInput, match=r"policy\.yaml"):
        parse(text)


def test_the_example_in_the_reference_is_valid():
    page = (ROOT / "docs/reference/member-agent.md").read_text()
    assert parse(page.partition("```yaml\n")[2].partition("```")[0]).mode is Mode.OBSERVE


def test_the_plugin_reads_the_attestation_policy_from_an_agent_policy():
    assert parse_policy(SMALLEST.encode(), "policy.yaml") == parse(SMALLEST).attestation
    for ambiguous in ("acceptVirtual: false", f"attestation: {json.dumps(ATTESTATION)}"):
        with pytest.raises(BadInput, match="line 3"):
            parse_policy((SMALLEST + ambiguous).encode(), "policy.yaml")
