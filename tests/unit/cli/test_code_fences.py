"""A file that was copied with its Markdown code fence is refused, and the error names the fence."""

import base64
import json

import pytest

from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.attestation.policy import parse_policy
from ccf_operator.ccf.governance.messages import YES
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.manifest_file import read_objects
from ccf_operator.cli.arguments.user_files import refusing_bad_input
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.app_bundle import read_app
from ccf_operator.cli.governance.app_check import warn_about_fault
from ccf_operator.cli.governance.offline_signing import load, read_signature
from ccf_operator.cli.governance.proposal_file import read_ballot, read_proposal
from ccf_operator.cli.sessions.knowledge import read_agent_state

ATTESTATION = {"acceptVirtual": True, "hostData": ["12" * 32]}
SIGNATURE = base64.b64encode(bytes(range(96))).decode()

FENCES = {
    "backticks": "```json\n{}\n```\n",
    "tildes": "~~~\n{}\n~~~\n",
    "indented": "\n  ```json\n  {}\n  ```\n",
    "one line": "```{}```",
    "after a sentence": "Please sign this:\n\n```json\n{}\n```\n",
    "only the closing line": "{}\n```\n",
}
FILES = [
    pytest.param(read_proposal, '{"actions": []}', id="proposal"),
    pytest.param(read_ballot, json.dumps({"ballot": YES}), id="ballot in JSON"),
    pytest.param(read_ballot, "export function vote() { return ccf.kv !== undefined }", id="ballot that uses ccf"),
    pytest.param(lambda file: read_app(file, warn_about_fault), '{"modules": []}', id="bundle"),
    pytest.param(load, '{"version": 1}', id="prepared request"),
    pytest.param(read_signature, json.dumps({"value": SIGNATURE}), id="signature in JSON"),
    pytest.param(read_signature, SIGNATURE, id="signature in base64"),
    pytest.param(read_agent_state, '{"version": 1}', id="agent state"),
    pytest.param(read_objects, '{"kind": "CCFNetwork"}', id="manifest"),
    pytest.param(
        lambda file: parse_policy(file.read_bytes(), str(file)), json.dumps(ATTESTATION), id="attestation policy"
    ),
    pytest.param(
        lambda file: parse_agent_policy(file.read_bytes(), str(file)),
        json.dumps({"mode": "Act", "attestation": ATTESTATION}),
        id="agent policy",
    ),
]


@pytest.mark.parametrize("fence", FENCES.values(), ids=FENCES)
@pytest.mark.parametrize(("read", "content"), FILES)
def test_refusal_names_the_fence(tmp_path, read, content, fence):
    file = tmp_path / "pasted"
    file.write_text(fence.format(content))
    with pytest.raises(Failure) as refused, refusing_bad_input():
        read(file)
    assert refused.value.code is Exit.USAGE
    assert str(file) in refused.value.why
    assert "Markdown code fence" in f"{refused.value.why} {refused.value.fix}"


def test_refusal_has_the_line_and_the_fix(tmp_path):
    file = tmp_path / "proposal.json"
    file.write_text(FENCES["after a sentence"].format('{"actions": []}'))
    with pytest.raises(Failure) as refused:
        read_proposal(file)
    assert f"{file} has a Markdown code fence (```) at line 3" in refused.value.why
    assert "Remove the ``` marks" in refused.value.fix


@pytest.mark.parametrize(
    "command",
    [["constitution", "check"], ["init", "bank", "--image", "ccf:7", "--constitution"]],
    ids=["constitution check", "init"],
)
def test_fenced_constitution_is_refused(tmp_path, monkeypatch, capsys, command):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "rules.js").write_text("```js\nexport function validate() {}\n```\n")
    assert run([*command, "rules.js"]) == Exit.USAGE
    assert "rules.js has a Markdown code fence" in capsys.readouterr().err


@pytest.mark.parametrize(
    "script",
    [
        pytest.param(f"/* Example:\n```\nvote()\n```\n*/\n{YES}", id="comment"),
        pytest.param(f"const note = `\n~~~\n`;\n{YES}", id="template string"),
    ],
)
def test_fence_inside_valid_javascript_is_kept(tmp_path, script):
    (tmp_path / "ballot.js").write_text(script)
    assert read_ballot(tmp_path / "ballot.js") == script


def test_fence_inside_a_json_string_is_kept(tmp_path):
    actions = [{"name": "set_note", "args": {"text": "```sh\nls\n```"}}]
    (tmp_path / "proposal.json").write_text(json.dumps({"actions": actions}, indent=2))
    assert read_proposal(tmp_path / "proposal.json") == actions


def test_fence_inside_a_yaml_string_is_not_blamed_for_another_error(tmp_path):
    (tmp_path / "network.yaml").write_text("note: |\n  ```\n  text\n  ```\nspec: [\n")
    with pytest.raises(Failure) as refused:
        read_objects(tmp_path / "network.yaml")
    assert "Correct the syntax" in refused.value.fix
