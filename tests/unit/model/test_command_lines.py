import json
import shlex

import pytest

from ccf_operator.model.command_lines import NetworkCommands, kubectl_command


@pytest.mark.parametrize("word", ["bank-0", "two words", "it's", "$HOME", '{"a":1}', "{a,b}", ""])
def test_a_shell_reads_each_word_unchanged(word: str) -> None:
    command = kubectl_command("get", word, namespace="prod")
    assert shlex.split(command) == ["kubectl", "-n", "prod", "get", word]
    assert command.endswith(shlex.quote(word))


def test_control_characters_in_a_word_cannot_start_another_line() -> None:
    assert kubectl_command("get", "a\nb\x1b") == r"kubectl get 'a'$'\x0a''b'$'\x1b'''"


def test_a_placeholder_stays_unquoted() -> None:
    assert kubectl_command("logs", "{name}").format(name="bank-0") == "kubectl logs bank-0"


def test_a_plugin_command_names_the_network_after_its_group() -> None:
    command = NetworkCommands("bank", "prod").plugin("recovery exclude", "v-0")
    assert command == "kubectl ccf recovery exclude bank v-0 -n prod"


def test_proposal_json_is_unchanged_after_shell_parsing() -> None:
    proposal = {"actions": [{"name": "it's"}]}
    assert json.loads(shlex.split(NetworkCommands("bank", "prod").propose(proposal, "p.json"))[1]) == proposal
