"""`app`, `user` and `member` with --url and two members. The nodes are real if CCF_EXECUTABLE is set."""

import json
import os
from pathlib import Path

import pytest

from ccf_operator.cli.arguments.key_files import ensure_encryption_key, ensure_signing_key, key_directory
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import confirmation
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import CONSTITUTION as OTHER_CONSTITUTION
from contract.sandbox import Sandbox
from contract.url_members import Members, save, write_signature
from support.consortium.members import generate_member
from support.docs.pages import ROOT

ALICE, BOB, DAVE = map(generate_member, ("alice", "bob", "dave"))
CONSTITUTION = sorted(map(str, (ROOT / "operator/ccf_operator/constitution/default").glob("*.js")))


@pytest.fixture
def constitution():
    return CONSTITUTION


@pytest.fixture
async def members(tmp_path, monkeypatch, capsys, constitution):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("CCF_KNOWN_SERVICE", "service_cert.pem")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "alice"))
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", constitution)
    for one in (ALICE, BOB, DAVE):
        save(f"{one.name}_cert.pem", one.certificate_pem)
        save(f"{one.name}_key.pem", one.key_pem)
    save("dave_enc.pem", DAVE.encryption_public_key_pem)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=[ALICE, BOB], threshold=2)
    try:
        node = await sandbox.start(worker_threads=0)
        await sandbox.activate(node)
        await sandbox.open(node)
        save("service_cert.pem", await node.service_certificate())
        members = Members(sandbox, capsys)
        members.use(node)
        yield members
    finally:
        await sandbox.close()


async def agree(members, line):
    assert await members.sign("alice", line) == ["proposal", "ballot"]
    assert await members.sign("bob", line) == ["ballot"]
    assert "accepted and applied" in members.err


async def users(members):
    answer = await members.sandbox.nodes["n0"].get("/gov/service/users?api-version=2024-07-01", interface="primary")
    return answer["value"]


def generated_keys():
    return {path: path.read_text() for path in Path().glob("*/kubectl-ccf/keys/*/*_privk.pem")}


async def test_second_member_votes_for_the_user_that_the_first_generated(members, monkeypatch, tmp_path):
    add = """user add carol --data '{"admin": true}'"""
    assert await members.attempt("alice", f"{add} --dry-run") == Exit.USAGE
    assert await members.attempt("dave", add) == Exit.REFUSED
    assert not generated_keys()
    assert await members.sign("alice", add) == ["proposal", "ballot"]
    assert "default user" in members.err
    keys = generated_keys()
    assert await members.sign("alice", add) == []
    with monkeypatch.context() as bobs_computer:
        bobs_computer.setenv("XDG_CONFIG_HOME", str(tmp_path / "bob"))
        assert await members.attempt("bob", "user add carol") == Exit.USAGE
        assert await members.sign("bob", add) == ["ballot"]
        assert await members.sign("bob", add) == []
        assert await members.sign("bob", "user add carol") == []
    assert generated_keys() == keys
    await agree(members, """user add carol --data '{"admin": 1}'""")
    [carol] = await users(members)
    [action] = (await members.read("user remove carol --dry-run"))["actions"]
    assert action == {"name": "remove_user", "args": {"user_id": carol["userId"]}}
    await members.sign("alice", "user add erin")
    assert "default user" not in members.err
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "bob"))
    ensure_signing_key(key_directory("default"), "erin")
    assert await members.attempt("bob", "user add erin") == Exit.USAGE
    assert "differs" in members.err


async def add_carol(members):
    """Return the user from the JSON output, after checking that the service has its certificate."""
    await agree(members, "user add bank carol")
    carol = json.loads(members.out)["user"]
    assert [(user["userId"], user["certificate"]) for user in await users(members)] == [
        (carol["userId"], read(carol["cert"]))
    ]
    assert carol["cert"] in members.err
    return carol


def read(file):
    return Path(file).read_text()


def stored_keys():
    return {file.read_text() for file in key_directory("bank").rglob("*_privk.pem")}


def set_aside(directory):
    (directory / "old-keys").mkdir()
    for file in directory.glob("carol_*"):
        file.rename(directory / "old-keys" / file.name)


OLD_FILES = {
    "kept": lambda directory: None,
    "set aside": set_aside,
    "only the key": lambda directory: (directory / "carol_cert.pem").unlink(),
    "from 0.3.0": lambda directory: (directory / "owners/carol.json").unlink(),
}


async def erase_accepted_proposal(members):
    await agree(members, "renew")


@pytest.mark.parametrize("old_files", OLD_FILES)
async def test_user_that_other_computers_removed_gets_a_new_key(members, monkeypatch, tmp_path, old_files):
    old = await add_carol(members)
    leaked = read(old["key"])
    with monkeypatch.context() as elsewhere:
        elsewhere.setenv("XDG_CONFIG_HOME", str(tmp_path / "elsewhere"))
        await agree(members, "user remove bank carol")
        await erase_accepted_proposal(members)
    OLD_FILES[old_files](key_directory("bank"))
    assert await members.run("user add bank carol --dry-run") == Exit.USAGE

    new = await add_carol(members)

    assert read(new["key"]) != leaked
    assert leaked in stored_keys()
    assert (read(old["key"]) == leaked) == (old_files == "from 0.3.0"), "other networks can use a key from 0.3.0"
    assert (await members.read("keys show bank"))["user"] == {"cert": new["cert"], "key": new["key"]}


@pytest.mark.parametrize("evidence", ["own vote", "own external vote", "accepted proposal"])
async def test_proposal_of_a_removed_key_needs_the_explicit_certificate(members, monkeypatch, tmp_path, evidence):
    explicit = f"user add bank carol --user-cert {(await add_carol(members))['cert']}"
    await members.sign("alice", "user remove carol")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "bob"))
    if evidence == "own external vote":
        await members.sign_externally("bob", "user remove carol", "vote")
    else:
        await members.sign("bob", "user remove carol")
    if evidence == "accepted proposal":
        monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "new"))
    else:
        await erase_accepted_proposal(members)
    await members.sign("alice", explicit)

    assert await members.attempt("bob", "user add bank carol") == Exit.UNSAFE
    assert await members.sign("bob", explicit) == ["ballot"]


async def test_holder_of_the_removed_key_votes_for_another_members_new_key(members, monkeypatch, tmp_path):
    await add_carol(members)
    await agree(members, "user remove bank carol")
    with monkeypatch.context() as bobs_computer:
        bobs_computer.setenv("XDG_CONFIG_HOME", str(tmp_path / "bob"))
        await members.sign("bob", "user add bank carol")
    new = json.loads(members.out)["user"]
    assert await members.sign("alice", "user add bank carol") == ["ballot"]
    assert json.loads(members.out)["user"] == new | {"cert": None, "key": None}


async def prepare_carol(members, who):
    return (await members.read(f"prepare user add bank carol --cert {who}_cert.pem --out {who}-add"))["user"]


async def test_members_who_prepare_on_one_computer_propose_the_same_key(members):
    first = await prepare_carol(members, "alice")
    assert await prepare_carol(members, "bob") == first
    [action] = (await members.read("user add bank carol --dry-run"))["actions"]
    assert action["args"]["cert"] == read(first["cert"])


async def test_retry_after_a_failed_send_keeps_the_key(members, monkeypatch):
    async def fail(*_):
        raise Failure(Exit.UNREACHABLE, "The connection was lost.", "Retry.")

    with monkeypatch.context() as outage:
        outage.setattr(confirmation, "deliver", fail)
        assert await members.attempt("alice", "user add bank carol") == Exit.UNREACHABLE
    [key] = stored_keys()
    assert read((await add_carol(members))["key"]) == key


async def test_prepared_key_that_other_computers_admitted_and_removed_is_replaced(members, monkeypatch, tmp_path):
    leaked = await prepare_carol(members, "alice")
    write_signature("alice", "alice-add")
    with monkeypatch.context() as elsewhere:
        elsewhere.setenv("XDG_CONFIG_HOME", str(tmp_path / "elsewhere"))
        await members.read("finish bank alice-add --signature alice-add.sig")
        for who in ("alice", "bob"):
            assert await members.sign(who, "user add bank carol") == ["ballot"]
        await agree(members, "user remove bank carol")
        await erase_accepted_proposal(members)
    assert (await prepare_carol(members, "bob"))["userId"] != leaked["userId"]


async def test_old_certificate_that_is_restored_over_a_prepared_one_is_replaced(members):
    save((await prepare_carol(members, "alice"))["cert"], DAVE.certificate_pem)
    assert read((await add_carol(members))["cert"]) != DAVE.certificate_pem


async def test_name_of_a_file_is_a_valid_name_with_an_explicit_certificate(members):
    await agree(members, "user add bank dave_cert.pem --user-cert dave_cert.pem")


async def test_declined_or_failed_command_keeps_the_prepared_key(members):
    prepare = "prepare user add bank carol --cert alice_cert.pem --out add"
    key = read((await members.read(prepare))["user"]["key"])
    await erase_accepted_proposal(members)  # The next command needs a new key.
    assert await members.run(prepare) == Exit.USAGE
    assert await members.run("user add bank carol --cert alice_cert.pem --key alice_key.pem") == Exit.DECLINED
    assert stored_keys() == {key}


async def test_key_that_a_concurrent_command_generated_is_kept(members, monkeypatch):
    monkeypatch.setattr(confirmation, "show_request", lambda *_: ensure_signing_key(key_directory("bank"), "carol"))
    assert await members.run("prepare user add bank carol --cert alice_cert.pem --out add") == Exit.NOT_NOW
    assert len(stored_keys()) == 1
    assert not os.path.lexists("add")  # noqa: ASYNC240


async def test_user_with_the_name_of_a_member_gets_its_own_key(members):
    ensure_signing_key(key_directory("default"), "alice")
    ensure_encryption_key(key_directory("default"), "alice")
    await agree(members, "user add alice")
    assert "Reusing the key of user alice" in members.err
    [certificate] = key_directory("default").glob("user-*/alice_cert.pem")
    assert [user["certificate"] for user in await users(members)] == [certificate.read_text()]
    await members.sign("alice", "user add bob --user-cert bob_cert.pem")
    assert f"member {BOB.member_id[:8]}… has the same key" in members.err


async def test_users_with_their_own_certificates_are_added_and_removed(members):
    save("both.pem", DAVE.key_pem + DAVE.certificate_pem)
    await members.sign_externally("alice", "user add auditor --user-cert both.pem", "add")
    assert await members.sign("bob", "user add auditor --user-cert dave_cert.pem") == ["ballot"]
    assert [one["certificate"] for one in await users(members)] == [DAVE.certificate_pem]
    save("other.pem", generate_member("dave").certificate_pem)
    await agree(members, "user add dave --user-cert other.pem")
    assert await members.attempt("alice", "user remove dave") == Exit.USAGE
    await agree(members, "user remove auditor")
    await agree(members, "user remove other.pem")
    assert await members.attempt("alice", "user remove dave") == Exit.NOT_FOUND
    assert not await users(members)


async def test_member_is_removed_only_after_its_replacement_is_active(members):
    add = "member add dave_cert.pem --enc-pub-key dave_enc.pem"
    await agree(members, add)
    assert await members.attempt("alice", "member remove bob") == Exit.UNSAFE
    await members.sign("dave", "ack")
    assert await members.sign("alice", add) == []
    assert await members.attempt("alice", f"{add} --recovery-role Owner") == Exit.USAGE
    await members.sign("alice", "member remove bob")
    assert "cannot be recovered if alice or dave is unavailable" in members.err
    assert await members.sign("dave", f"member remove {BOB.member_id[:8]}") == ["ballot"]
    assert [one["name"] for one in await members.read("members")] == ["alice", "dave"]


async def shares(members):
    listed = await members.read("members")
    return listed[0]["recoveryThreshold"], [one["name"] for one in listed if one["recoveryRole"] == "Participant"]


async def test_replacement_gets_the_share_in_the_proposal_that_removes_the_old_member(members):
    replace = "member add dave_cert.pem --enc-pub-key dave_enc.pem --replace bob"
    await agree(members, f"""{replace} --data '{{"team": 1}}'""")
    assert "run this command again" in members.err
    assert await members.sign("alice", replace) == []
    await members.sign("dave", "ack")
    assert await shares(members) == (2, ["alice", "bob"])
    give, remove = (await members.read(f"{replace} --dry-run"))["actions"]
    assert (give["args"]["member_data"], remove["args"]) == ({"team": 1}, {"member_id": BOB.member_id})
    await members.sign_externally("alice", replace, "second")
    assert await members.sign("dave", replace) == ["ballot"]
    assert await shares(members) == (2, ["alice", "dave"])
    assert await members.sign("alice", replace) == []


@pytest.mark.parametrize("constitution", [OTHER_CONSTITUTION])
async def test_other_constitution_names_the_step_that_ends_a_forced_state(members):
    replace = "member add dave_cert.pem --enc-pub-key dave_enc.pem --replace bob"
    await agree(members, replace)
    assert "Both bob and its replacement" in members.err
    assert "run this command again" in members.err
    await members.sign("dave", "ack")
    await agree(members, replace)
    assert await shares(members) == (2, ["alice", "dave"])


@pytest.mark.parametrize("constitution", [OTHER_CONSTITUTION])
async def test_other_constitution_changes_shares_and_threshold_in_one_proposal_if_it_can(members):
    await agree(members, "member add dave_cert.pem --enc-pub-key dave_enc.pem")
    await members.sign("dave", "ack")
    for name, options, expected in [
        ("erin", "--replace dave", (2, ["alice", "bob", "erin"])),
        ("frank", "", (3, ["alice", "bob", "erin", "frank"])),
    ]:
        new = generate_member(name)
        save(f"{name}_cert.pem", new.certificate_pem)
        save(f"{name}_key.pem", new.key_pem)
        save(f"{name}_enc.pem", new.encryption_public_key_pem)
        await agree(members, f"member add {name}_cert.pem --enc-pub-key {name}_enc.pem {options}")
        assert await shares(members) == expected
        await members.sign(name, "ack")


async def test_minority_threshold_is_reported_to_the_proposer_the_voter_and_in_the_list(members):
    save("lower.json", json.dumps({"actions": [{"name": "set_recovery_threshold", "args": {"recovery_threshold": 1}}]}))
    await members.sign("alice", "propose lower.json")
    assert "1 of 2 shares" in members.err
    [proposal] = await members.read("proposals")
    await members.sign("bob", f"vote {proposal['proposalId']} yes")
    assert "1 of 2 shares" in members.err
    await members.read("members")
    assert "1 of 2 shares" in members.err


async def test_rotation_keeps_the_share_if_its_last_step_omits_the_key(members):
    await agree(members, "member add dave_cert.pem --enc-pub-key dave_enc.pem --replace bob")
    await members.sign("dave", "ack")
    line = "member add dave_cert.pem --replace bob --recovery-threshold 1"
    assert await members.attempt("alice", line) == Exit.USAGE


async def test_rotation_without_replace_is_noticed(members):
    save("next.pem", generate_member("bob").certificate_pem)
    save("bob_enc.pem", BOB.encryption_public_key_pem)
    assert await members.attempt("alice", "member add next.pem --enc-pub-key bob_enc.pem") == Exit.USAGE
    await members.read("member add next.pem --enc-pub-key dave_enc.pem --dry-run")
    assert f"--replace {BOB.member_id[:8]}" in members.err
    assert (
        await members.attempt("alice", "member add next.pem --enc-pub-key dave_enc.pem --replace x") == Exit.NOT_FOUND
    )


async def test_invalid_arguments_change_nothing(members):
    escaped_key = json.dumps({"key": DAVE.key_pem}).replace("-", r"\u002d")
    for line in (
        "user add ../carol",
        "user add carol --data []",
        f"user add carol --data '{json.dumps({'key': DAVE.key_pem})}'",
        "user add carol --user-cert dave_key.pem",
        "user remove dave_key.pem",
        "member add dave_key.pem",
        f"member add dave_cert.pem --data '{escaped_key}'",
        "member add dave_cert.pem --enc-pub-key dave_key.pem",
        "member add dave_cert.pem --recovery-role Owner",
        "member add dave_cert.pem --replace bob",
        "member add dave_cert.pem --replace dave_cert.pem",
        "member add dave_cert.pem --enc-pub-key dave_enc.pem --recovery-threshold 4",
        """member add dave_cert.pem --enc-pub-key dave_enc.pem --data '{"is_operator": true}'""",
        "member add dave_cert.pem --recovery-role NonParticipant --enc-pub-key dave_enc.pem",
    ):
        assert await members.attempt("alice", line) == Exit.USAGE, line
    assert not await members.read("proposals")
    assert not generated_keys()
