"""Tests the directory that `init` writes, and the input that `init` and `create` refuse."""

import json
from pathlib import Path

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import ensure_encryption_key, ensure_signing_key, key_directory
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance.proposal_file import read_proposal
from support.consortium import voting_rules
from support.releases.released_checkouts import unpack
from unit.cli.new_networks import CREATE, INIT, admit_dry_runs, files, written_network
from unit.cli.new_networks import kubectl as kubectl


def test_directory_has_safe_settings_and_no_private_key():
    assert run([*INIT, "--member=a", "--member=b", "--member=c", "--operator-member"]) == Exit.DONE
    spec, references = written_network()
    assert references.problems == ()
    assert spec.deletion_protection
    assert not spec.network_policy.allow_unenforced
    assert (spec.recovery_threshold, spec.durability, spec.pods.host_spread) == (2, "Synchronous", "Required")
    assert [(one.name, one.data) for one in references.members if not one.encryption_public_key] == [
        ("operator", {"is_operator": True})
    ]
    assert not any(b"-----BEGIN PRIVATE" in content for content in files("bank").values())
    assert len(list(key_directory("bank").glob("*_privk.pem"))) == 7


def test_development_network_can_be_deleted_and_opens_without_an_enforced_policy():
    assert run([*INIT, "--dev"]) == Exit.DONE
    spec, _ = written_network()
    assert not spec.is_deletion_protected
    assert spec.network_policy.allow_unenforced


def test_operator_member_gets_the_flag_that_the_constitution_reads():
    rules = voting_rules.constitution("yes === voters", "!data?.isOperator")
    Path("rules.js").write_text(rules + "export function apply(proposal, id) {}")
    assert run([*INIT, "--member=a", "--operator-member", "--constitution=rules.js"]) == Exit.DONE
    assert written_network()[0].members[-1].data == {"isOperator": True}


def test_constitution_that_needs_no_votes_gets_a_warning_in_init_and_in_a_proposal(capsys):
    rules = voting_rules.constitution("true", "true") + "export function apply(proposal, id) {}"
    Path("rules.js").write_text(rules)
    action = {"name": "set_constitution", "args": {"constitution": rules}}
    Path("proposal.json").write_text(json.dumps({"actions": [action]}))
    assert run([*INIT, "--constitution=rules.js"]) == Exit.DONE
    assert "without a vote" in capsys.readouterr().err
    read_proposal(Path("proposal.json"))
    assert "without a vote" in capsys.readouterr().err


@pytest.mark.parametrize(("second", "kind"), [("old.pem", "signing"), ("b_cert.pem,a_enc_pubk.pem", "encryption")])
def test_two_members_with_one_key_get_one_warning(second, kind, capsys):
    ensure_signing_key(Path(), "a").public.rename("old.pem")
    ensure_signing_key(Path(), "a")
    ensure_signing_key(Path(), "b")
    ensure_encryption_key(Path(), "a")
    assert run([*INIT, "--member=a=a_cert.pem,a_enc_pubk.pem", f"--member=b={second}"]) == Exit.DONE
    assert capsys.readouterr().err.count(f"same {kind} key") == 1


def test_private_key_in_a_supplied_certificate_file_is_not_copied():
    pair, encryption = ensure_signing_key(Path("own"), "alice"), ensure_encryption_key(Path("own"), "alice")
    Path("both.pem").write_text(pair.private.read_text() + pair.public.read_text())
    assert run([*INIT, "--member", f"alice=both.pem,{encryption.public}"]) == Exit.DONE
    assert Path("bank/members/alice_cert.pem").read_text() == pair.public.read_text()
    assert not key_directory("bank").exists()


def test_own_constitution_keeps_its_order_even_if_names_repeat():
    for name in ("z/resolve.js", "z/actions.js", "a/actions.js"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(f"// {name}")
    functions = ("validate(proposal)", "resolve(proposal, proposer, votes)", "apply(proposal, id)")
    Path("main.js").write_text("".join(f"export function {one} {{}}" for one in functions))
    assert run([*INIT, "--constitution=z", "--constitution=a/actions.js", "--constitution=main.js"]) == Exit.DONE
    texts = [text for _, text in written_network()[1].constitution]
    assert texts[:3] == ["// z/actions.js", "// z/resolve.js", "// a/actions.js"]


def test_interrupted_command_continues_with_the_same_keys():
    assert run(INIT) == Exit.DONE
    complete = files()
    Path("bank/members/member_cert.pem").unlink()
    assert run(INIT) == Exit.DONE
    assert files() == complete


def test_generated_files_work_with_the_next_commands(capsys):
    assert run([*INIT, "--member=bob", "-n", "prod"]) == Exit.DONE
    assert "kubectl create namespace prod\n" in capsys.readouterr().out
    assert run(["constitution", "check", "bank/constitution"]) == Exit.DONE
    save = ["keys", "save", "bank", "--url=https://bank.example"]
    assert run([*save, "--member=bob"]) == Exit.DONE
    assert f"--enc-key {key_directory('bank')}/bob_enc_privk.pem" in capsys.readouterr().out
    assert run([*save, "--user=carl"]) == Exit.NOT_FOUND
    assert "no key for user carl" in capsys.readouterr().err


def test_repeated_command_keeps_the_constitution_of_another_release(capsys):
    assert run(INIT) == Exit.DONE
    script = Path("bank/constitution/application.js")
    script.write_text("// Another release\n" + script.read_text())
    Path("bank/kustomizeconfig.yaml").write_text("nameReference: []")
    assert run(INIT) == Exit.DONE
    assert "Keeping the constitution" in capsys.readouterr().err


def test_existing_manifest_is_not_replaced():
    assert run(INIT) == Exit.DONE
    before = files()
    assert run([*INIT, "--member=other"]) == Exit.USAGE
    assert files() == before


def test_production_network_does_not_reuse_default_development_keys():
    assert run([*INIT, "--dev", "--directory=dev"]) == Exit.DONE
    assert run([*INIT, "--operator-member"]) == Exit.DONE
    assert len({*files("dev/members").values(), *files("bank/members").values()}) == 6


@pytest.mark.parametrize(("members", "warns"), [("a", True), ("ab", True), ("abc", False)])
def test_command_warns_if_a_recovery_needs_every_share(members, warns, capsys):
    assert run([*INIT, *(f"--member={name}" for name in members)]) == Exit.DONE
    assert ("loses a key" in capsys.readouterr().err) is warns


@pytest.mark.parametrize("name", ["y", "1e3", "09"])
def test_names_that_kubectl_would_not_read_as_strings_are_quoted(name):
    assert run([*INIT, "--member", name]) == Exit.DONE
    assert f"name: '{name}'" in Path("bank/network.yaml").read_text()


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        (["init", "../bank", *INIT[2:]], "network name"),
        (["init", "1bank", *INIT[2:]], "network name"),
        ([*INIT, "-n", "Prod"], "namespace name"),
        ([*INIT, "--image=a b"], "spec.image"),
        ([*INIT, "--nodes=0"], "spec.nodes"),
        ([*INIT, "--storage-class=A_"], "storageClassName"),
        ([*INIT, "--image-pull-secret=a b"], "lower-case letters"),
        ([*INIT, "--constitution=my rules.js"], "'my rules.js' as a ConfigMap key"),
        ([*INIT, "--constitution=..rules.js"], "'..rules.js' as a ConfigMap key"),
        ([*INIT, "--recovery-threshold=2"], "the members hold 1"),
        ([*INIT, "--member=a_cert.pem"], "NAME=CERT_FILE"),
        ([*INIT, "--member=a="], "NAME=CERT_FILE"),
        ([*INIT, "--member=operator", "--operator-member"], "More than one member"),
        ([*INIT, "--member=a=a_cert.pem"], "the members hold 0"),
        ([*INIT, "--member=a=a_privk.pem"], "private key"),
        ([*INIT, "--member=a=a_cert.pem", "--member=b=a_cert.pem", "--member=c"], "same certificate"),
        ([*INIT, "--constitution=."], "no .js file"),
        ([*INIT, "--constitution=a_privk.pem"], "private key"),
        ([*INIT, "--constitution=a_cert.pem"], "constitution cannot"),
        ([*INIT, "--directory=."], "would contain the private keys"),
        ([*INIT, "--directory=a_cert.pem"], "Cannot write"),
        (CREATE, "only development networks"),
        ([*CREATE, "--dev", "--member=a=a_cert.pem", "--member=b"], "only development networks"),
    ],
)
def test_invalid_input_is_refused_before_anything_is_written(arguments, cause, capsys):
    ensure_signing_key(Path(), "a")
    before = files()
    assert run(arguments) == Exit.USAGE
    assert cause in capsys.readouterr().err
    assert files() == before


def test_create_writes_nothing_if_no_operator_runs(capsys):
    assert run([*CREATE, "--dev"]) == Exit.CLUSTER
    assert "Install the operator" in capsys.readouterr().err
    assert files() == {}


@pytest.mark.parametrize(
    ("kind", "name"),
    [
        ("ccfnetworks", "bank"),
        ("configmap", "bank-members"),
        ("configmap", "bank-constitution"),
        ("secret", "bank-operator"),
    ],
)
def test_create_does_not_change_the_objects_of_another_network(kubectl, kind, name):
    operator = {
        "metadata": {"name": "operator", "namespace": "ccf-operator", "labels": {}},
        "spec": {"containers": [{"name": "operator", "image": "operator"}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    }
    kubectl.put("pods", operator)
    kubectl.put(kind, {"metadata": {"name": name}, "data": {"other": ""}})
    assert run([*CREATE, "--dev"]) == Exit.REFUSED
    assert all("get" in call or "view" in call for call in kubectl.calls())
    assert files() == {}


def test_create_writes_nothing_if_the_api_server_refuses_the_network(kubectl):
    kubectl.put("namespace", {"metadata": {"name": "prod"}})
    assert run([*CREATE, "--dev", "--no-operator-member"]) == Exit.CLUSTER
    assert "--dry-run=server" in kubectl.calls()[-1]
    assert files() == {}


def test_interrupted_create_keeps_and_reuses_its_keys_but_adds_no_member(kubectl):
    command = [*CREATE, "--dev", "--no-operator-member", "--member=a"]
    admit_dry_runs(kubectl)
    assert run(command) == Exit.CLUSTER
    before = files()
    applied = {file.name: file.read_text() for file in Path("bank/members").iterdir()}
    kubectl.put("configmap", {"metadata": {"name": "bank-members"}, "data": applied})
    assert run(command) == Exit.CLUSTER
    assert run([*command, "--member=b", "--directory=other"]) == Exit.REFUSED
    assert files() == before


def test_damaged_key_of_one_member_is_refused_before_another_gets_a_key():
    ensure_encryption_key(key_directory("bank"), "b")
    ensure_signing_key(key_directory("bank"), "b").private.write_text("damaged")
    before = files()
    assert run([*INIT, "--member=a", "--member=b"]) == Exit.USAGE
    assert files() == before


def test_create_refuses_a_leftover_constitution_and_names_the_ways_to_continue(kubectl, tmp_path, capsys):
    commit, source = "4b484d2e", "operator/ccf_operator/constitution/default"
    earlier = unpack(commit, tmp_path, source) / source
    released = {file.name: file.read_text() for file in earlier.iterdir()}
    kubectl.put("configmap", {"metadata": {"name": "bank-constitution"}, "data": released})
    admit_dry_runs(kubectl)
    command = [*CREATE, "--dev", "--no-operator-member"]
    before = files()
    assert run(command) == Exit.REFUSED
    advice = " ".join(capsys.readouterr().err.split())
    assert "ConfigMap bank-constitution already exists" in advice
    assert "delete the ConfigMap" in advice
    assert "--constitution" in advice
    assert (files(), files("bank")) == (before, {})

    assert run([*command, f"--constitution={earlier}"]) == Exit.CLUSTER  # The stub cannot apply.
    assert {file.name: file.read_text() for file in Path("bank/constitution").iterdir()} == released


def test_manifest_recommends_blocking_early_evictions_but_keeps_the_default():
    assert run([*INIT, "--member=a", "--member=b", "--member=c"]) == Exit.DONE
    assert "spec.rollout.evictions: AfterReplacement" in Path("bank/network.yaml").read_text()
    assert written_network()[0].rollout.evictions == "OneAtATime"
