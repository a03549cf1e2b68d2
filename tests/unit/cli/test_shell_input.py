"""The plugin handles the empty value of an unset shell variable and repeated options, and reads files from pipes."""

import asyncio
import os
import shlex
from pathlib import Path

import pytest

from ccf_operator.agent.options import parser
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.options import on_cluster
from ccf_operator.cli.arguments.user_files import read_bytes
from ccf_operator.cli.errors import Exit, Failure
from support.cli.kubectl_stub import stub


@pytest.fixture(autouse=True)
def empty_cluster(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECTL", stub(tmp_path).program)
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("line", "label"),
    [
        ("restore bank -f bank.yaml --from pvc://kept --backup=", "--backup"),
        ("vote bank '' yes", "PROPOSAL"),
        ("open bank --known-txid ''", "--known-txid"),
        ("--context ' ' status bank", "--context"),
        ("constitution check a.js ''", "FILE"),
        ("status ''", "NETWORK"),
        ("app deploy --url https://127.0.0.1:1 ''", "PATH"),
    ],
)
def test_empty_value_is_refused(line, label, capsys):
    assert run(shlex.split(line)) == Exit.USAGE
    assert f"The value of {label} is empty." in capsys.readouterr().err


@pytest.mark.parametrize(
    "option", ["--endpoint", "--region", "--storage-account", "--service-account", "--proxy", "--proxy-secret"]
)
def test_empty_storage_option_counts_as_omitted_with_a_warning(option, capsys):
    Path("bank.yaml").write_text("{kind: CCFNetwork, metadata: {name: bank}, spec: {}}")
    line = shlex.split("restore bank -f bank.yaml --from s3://kept --secret keys --dry-run")
    assert run(line) == Exit.DONE
    expected = capsys.readouterr()
    assert run([*line, option, ""]) == Exit.DONE
    printed = capsys.readouterr()
    assert printed.out == expected.out
    assert f"warning: The value of {option} is empty" in printed.err


@pytest.mark.component
@pytest.mark.parametrize("flags", ["-n ''", "--namespace=", "--context ''", "--kubeconfig ''"])
def test_empty_cluster_flag_counts_as_omitted_with_a_warning(flags, capsys):
    assert run(["status", "missing"]) == Exit.NOT_FOUND
    expected = capsys.readouterr()
    assert run(shlex.split(f"{flags} status missing")) == Exit.NOT_FOUND
    warning, _, rest = capsys.readouterr().err.partition("\n")
    assert "is empty" in warning
    assert rest == expected.err


@pytest.mark.component
def test_empty_reason_is_accepted():
    assert run(["recovery", "approve", "missing", "--reason", ""]) == Exit.NOT_FOUND


def test_command_keeps_the_content_of_a_pipe_but_reads_a_file_again():
    reader, writer = os.pipe()
    os.write(writer, b"key")
    os.close(writer)
    pipe, file, seen = Path(f"/dev/fd/{reader}"), Path("state.json"), []

    @on_cluster
    async def command(kubectl):
        for state in (b"old", b"new"):
            await asyncio.to_thread(file.write_bytes, state)
            seen.extend((read_bytes(pipe, "the key"), read_bytes(file, "the state")))
        seen.append(read_bytes(pipe, "the request body"))

    command(None, None, None)
    os.close(reader)
    assert seen == [b"key", b"old", b"key", b"new", b""]


@pytest.mark.parametrize("body", ["c2VjcmV0", "c2VjcmV0" * 40], ids=["short", "too long for a file name"])
def test_key_that_is_passed_instead_of_its_path_is_not_printed(body):
    with pytest.raises(Failure, match="PEM text") as refused:
        read_bytes(Path(f"-----BEGIN PRIVATE KEY-----\n{body}\n-----END PRIVATE KEY-----"), "the key")
    assert "c2VjcmV0" not in str(refused.value)


RESTORE = "restore bank --from pvc://kept --dry-run"


def write_network(file, image):
    Path(file).write_text(f"{{kind: CCFNetwork, metadata: {{name: bank}}, spec: {{image: {image}}}}}")


@pytest.mark.parametrize("command", ["check", "drill", "policy template", RESTORE])
def test_every_command_reads_the_first_of_two_manifests(command, capsys):
    write_network("bank.yaml", "first")
    assert run(shlex.split(f"{command} -f missing.yaml -f bank.yaml")) == Exit.NOT_FOUND
    assert "missing.yaml" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("second", "image", "warns"), [("other", "first", False), ("bank", "first", False), ("newer", "second", True)]
)
def test_later_manifest_replaces_only_the_same_object(second, image, warns, capsys):
    write_network("bank", "first")
    write_network("newer", "second")
    Path("other").write_text("{kind: ConfigMap, metadata: {name: bank}}")
    assert run(shlex.split(f"{RESTORE} -f bank -f {second}")) == Exit.DONE
    printed = capsys.readouterr()
    assert f"image: {image}" in printed.out
    assert ("warning" in printed.err) == warns


@pytest.mark.component
@pytest.mark.parametrize(
    ("line", "warns"),
    [
        ("attestation bank --policy a --policy=b", True),
        ("call bank /app -d @a --data @b", True),
        ("attestation bank --node-log a --node-log b", False),
        ("drill bank -y -y -n a -n b", False),
    ],
)
def test_repeated_option_warns_if_it_drops_a_value(line, warns, capsys):
    run(shlex.split(line))
    assert ("uses only one of the values" in capsys.readouterr().err) == warns


def test_member_agent_warns_about_a_repeated_file(capsys):
    parser().parse_args(shlex.split("run --state-dir s --url https://127.0.0.1:1 --policy a --policy b"))
    assert "You repeated --policy" in capsys.readouterr().err
