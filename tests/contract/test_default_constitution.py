"""Runs every action of the default constitution and checks its effect. Set CCF_EXECUTABLE to use real nodes."""

import hashlib
import json
import re
import time
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from ccf_operator.ccf.governance import actions
from ccf_operator.ccf.governance.gov_api import GovernanceError
from ccf_operator.ccf.governance.messages import NO, Action
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.constitution.sample_service import make_sample
from ccf_operator.cli.constitution.trial import Verdict, try_constitution
from contract.governed_service import FILES, SOURCE, GovernedService, action
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import newest_snapshot, snapshots_of
from contract.versions import LATEST, LTS
from simulator.gov_tables import SINGLETON
from simulator.versions import Build
from support.consortium.members import GeneratedMember, generate_member, generate_operator_member
from support.docs.pages import ROOT

ALICE, BOB, CAROL = (generate_member(name) for name in ("alice", "bob", "carol"))
OPERATOR, USER = (generate_operator_member(name) for name in ("operator", "user"))
ADD_OPERATOR = actions.set_member(OPERATOR.certificate_pem, member_data={"is_operator": True})
ADD_USER = action("set_user", cert=USER.certificate_pem)
YESTERDAY = actions.since_yesterday(time.time())
UNKNOWN_ID = "ab" * 32
LEDGER_SECRET = "internal.historical_encrypted_ledger_secret"
ISSUER = "https://127.0.0.1:1/issuer"
ENDPOINT = {
    "js_module": "app.js",
    "js_function": "count",
    "forwarding_required": "always",
    "authn_policies": ["no_auth"],
    "mode": "readwrite",
}
COUNTER = """export function count() {
  const rows = ccf.kv.calls, key = ccf.strToBuf(String(rows.size));
  rows.set(key, key);
  return { body: { calls: rows.size } };
}"""


@pytest.fixture
async def new_service(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[GovernedService]:
    """A service that is not open yet. Its only member, Alice, is active."""
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", [str(file) for file in FILES])
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, [ALICE], signature_delay=0.02, build=Build.of(LATEST))
    try:
        node = await sandbox.start()
        await sandbox.activate(node)
        yield GovernedService(sandbox, node, [ALICE])
    finally:
        await sandbox.close()


@pytest.fixture
async def service(new_service: GovernedService) -> GovernedService:
    """An open service with Alice and an operator member."""
    opening = actions.transition_service_to_open(await new_service.node.service_certificate())
    await new_service.accept(ADD_OPERATOR, opening)
    await new_service.activate(OPERATOR)
    await new_service.wait_until_open()
    return new_service


def set_member(member: GeneratedMember, **args: Any) -> Action:
    keys = {"cert": member.certificate_pem, "encryption_pub_key": member.encryption_public_key_pem}
    return action("set_member", **keys | args)


def set_app(methods: dict[str, Any], **args: Any) -> Action:
    bundle = {"metadata": {"endpoints": {"/count": methods}}, "modules": [{"name": "app.js", "module": COUNTER}]}
    return action("set_js_app", bundle=bundle, **args)


def key_set(kid: str) -> dict[str, Any]:
    return {"keys": [{"kid": kid, "kty": "RSA", "n": "x" * 341 + "w", "e": "AQAB"}]}


def validity_days(pem: str) -> int:
    certificate = x509.load_pem_x509_certificate(pem.encode())
    return round((certificate.not_valid_after_utc - certificate.not_valid_before_utc) / timedelta(days=1))


async def add_voters(service: GovernedService, *members: GeneratedMember) -> None:
    await service.accept(*map(set_member, members))
    for member in members:
        await service.activate(member)
        service.voters.append(member)


async def call_app(service: GovernedService) -> Any:
    return (await service.node.ask("/app/count", interface="primary", method="POST")).json()


async def node_statuses(service: GovernedService) -> dict[str, str]:
    return {row["nodeId"]: row["status"] for row in (await service.get("service/nodes"))["value"]}


async def pending_node(service: GovernedService, name: str) -> RunningNode:
    joiner = await service.sandbox.join(name, service.node)

    async def is_pending() -> bool:
        return (await node_statuses(service)).get(joiner.node.node_id) == "Pending"

    await until(is_pending)
    return joiner


async def check_users(service: GovernedService) -> None:
    path = f"service/users/{USER.member_id}"
    await service.accept(action("set_user", cert=USER.certificate_pem, user_data={"role": "reader"}))
    assert (await service.get(path))["userData"] == {"role": "reader"}
    await service.accept(action("set_user_data", user_id=USER.member_id, user_data={"role": "writer"}))
    assert (await service.get(path))["userData"] == {"role": "writer"}
    await service.accept(action("remove_user", user_id=USER.member_id))
    assert (await service.get("service/users"))["value"] == []
    assert await service.table("gov.users.info") == {}


async def check_application(service: GovernedService) -> None:
    implicit = {name: value for name, value in ENDPOINT.items() if name != "forwarding_required"}
    local = implicit | {"redirection_strategy": "none"}
    on_backup = implicit | {"redirection_strategy": "to_backup"}
    await service.accept(set_app({"post": implicit, "get": local, "head": on_backup, "put": local | ENDPOINT}))
    rows = await service.table("gov.endpoints")
    stored = {route.split()[0]: json.loads(row)["forwarding_required"] for route, row in rows.items()}
    assert stored == {b"POST": "always", b"GET": "never", b"HEAD": "never", b"PUT": "always"}
    assert await call_app(service) == {"calls": 1}
    in_camel_case = (await service.get("service/javascript-app"))["endpoints"]["/count"]
    await service.accept(action("remove_js_app"))
    assert (await call_app(service))["error"]["code"] == "ResourceNotFound"

    await service.accept(set_app(in_camel_case, disable_bytecode_cache=True))
    assert await call_app(service) == {"calls": 2}
    assert await service.table("gov.modules_quickjs_bytecode") == {}
    await service.accept(action("refresh_js_app_bytecode_cache"))
    assert list(await service.table("gov.modules_quickjs_bytecode")) == [b"/app.js"]

    limits = {"max_heap_bytes": 50_000_000, "max_stack_bytes": 500_000, "max_execution_time_ms": 9000}
    await service.accept(action("set_js_runtime_options", **limits, max_cached_interpreters=None))
    assert json.loads((await service.table("gov.js_runtime_options"))[SINGLETON]) == limits


async def check_jwt(service: GovernedService) -> None:
    await service.accept(
        action("set_ca_cert_bundle", name="ca", cert_bundle=USER.certificate_pem),
        action("set_jwt_issuer", issuer=ISSUER, ca_cert_bundle_name="ca", jwks=key_set("first"), key_filter="all"),
    )
    found = await service.get("service/jwk")
    assert found["issuers"] == {ISSUER: {"autoRefresh": False, "caCertBundleName": "ca"}}
    assert (list(found["keys"]), found["caCertBundles"]) == (["first"], {"ca": USER.certificate_pem})
    await service.accept(action("set_jwt_public_signing_keys", issuer=ISSUER, jwks=key_set("second")))
    assert list((await service.get("service/jwk"))["keys"]) == ["second"]

    remove_bundle = action("remove_ca_cert_bundle", name="ca")
    refresh = action("set_jwt_issuer", issuer=ISSUER, ca_cert_bundle_name="ca", auto_refresh=True)
    await service.assert_refused("uses this bundle", refresh, remove_bundle)
    await service.accept(action("remove_jwt_issuer", issuer=ISSUER), remove_bundle)
    assert await service.get("service/jwk") == {"issuers": {}, "keys": {}, "caCertBundles": {}}


async def check_join_policy(service: GovernedService) -> None:
    before = await service.get("service/join-policy")
    digest, measurement, did = hashlib.sha256(b"policy").hexdigest(), "cd" * 48, "did:x509:0:sample"
    milan, genoa, levels = "00a00f11", "00a10f11", {"boot_loader": 4, "tee": 1, "snp": 24, "microcode": 219}
    script = "export function apply() { return true; }"
    await service.accept(
        action("add_virtual_measurement", measurement="next"),
        actions.add_virtual_host_data(digest),
        actions.add_snp_measurement(measurement),
        action("add_snp_host_data", host_data=digest, security_policy="policy"),
        actions.add_snp_uvm_endorsement(did, "first", "100"),
        actions.add_snp_uvm_endorsement(did, "second", "101"),
        action("set_snp_minimum_tcb_version", cpuid=milan, tcb_version=levels),
        action("set_snp_minimum_tcb_version_hex", cpuid=genoa, tcb_version="db18000000000104"),
        action("set_node_join_policy", policy=script),
    )
    policy = await service.get("service/join-policy")
    assert "next" in policy["virtual"]["measurements"]
    assert digest in policy["virtual"]["hostData"]
    assert policy["snp"] == {
        "measurements": [measurement],
        "hostData": {digest: "policy"},
        "uvmEndorsements": {did: {"first": {"svn": "100"}, "second": {"svn": "101"}}},
        "tcbVersions": {milan: levels, genoa: {**levels, "hexstring": "db18000000000104"}},
    }
    assert await service.table("gov.nodes.node_join_policy") == {SINGLETON: script.encode()}

    await service.accept(
        action("remove_virtual_measurement", measurement="next"),
        action("remove_virtual_host_data", host_data=digest),
        action("remove_snp_measurement", measurement=measurement),
        action("remove_snp_host_data", host_data=digest),
        *(action("remove_snp_uvm_endorsement", did=did, feed=feed) for feed in ("first", "second")),
        *(action("remove_snp_minimum_tcb_version", cpuid=cpuid) for cpuid in (milan, genoa)),
        action("remove_node_join_policy"),
    )
    assert await service.get("service/join-policy") == before
    assert await service.table("gov.nodes.node_join_policy") == {}


async def check_nodes(service: GovernedService) -> None:
    unwanted = await pending_node(service, "unwanted")
    unwanted.node.kill()
    joiner = await pending_node(service, "joiner")
    node_id = joiner.node.node_id
    trust = actions.transition_node_to_trusted(node_id, YESTERDAY, 9)
    await service.accept(trust, actions.remove_node(unwanted.node.node_id), by=OPERATOR)
    assert await node_statuses(service) == {service.node.node.node_id: "Trusted", node_id: "Trusted"}
    await service.sandbox.serving(joiner)
    await service.accept(action("set_node_data", node_id=node_id, node_data={"zone": "b"}))
    row = await service.get(f"service/nodes/{node_id}")
    assert (row["nodeData"], validity_days(row["certificate"])) == ({"zone": "b"}, 9)
    await service.accept(actions.remove_node(node_id), trust, by=OPERATOR)
    assert (await node_statuses(service)).get(node_id) != "Trusted"
    joiner.node.kill()


async def check_certificates(service: GovernedService) -> None:
    node_id = service.node.node.node_id
    iso_time = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 3600))
    await service.accept(
        action("set_node_certificate_validity", node_id=node_id, valid_from=iso_time, validity_period_days=11)
    )
    assert validity_days((await service.get(f"service/nodes/{node_id}"))["certificate"]) == 11
    await service.accept(actions.set_all_nodes_certificate_validity(YESTERDAY), by=OPERATOR)
    assert validity_days((await service.get(f"service/nodes/{node_id}"))["certificate"]) == 365
    await service.accept(actions.set_service_certificate_validity(YESTERDAY, 12), by=OPERATOR)
    assert validity_days(await service.node.service_certificate()) == 12


async def check_ledger_files(service: GovernedService) -> None:
    chunks = set(service.node.ledger.glob("*.committed"))

    async def has_new_chunk() -> bool:
        return set(service.node.ledger.glob("*.committed")) > chunks

    await service.accept(actions.trigger_ledger_chunk())
    await until(has_new_chunk)
    last = max((seqno for seqno, _ in snapshots_of(service.node)), default=0)
    await service.accept(actions.trigger_snapshot(), by=OPERATOR)
    await newest_snapshot(service.node, after=last)


async def check_members_and_shares(service: GovernedService) -> None:
    await add_voters(service, BOB, CAROL)
    await service.accept(actions.set_member_data(BOB.member_id, {"name": "Bob"}))
    assert (await service.get(f"service/members/{BOB.member_id}"))["memberData"] == {"name": "Bob"}
    share_path = f"recovery/encrypted-shares/{ALICE.member_id}"
    for change, rekeys, threshold in (
        (actions.trigger_recovery_shares_refresh(), False, 1),
        (actions.trigger_ledger_rekey(), True, 1),
        (actions.set_recovery_threshold(3), False, 3),
        (action("set_service_configuration", recovery_threshold=1, recent_cose_proposals_window_size=50), False, 1),
        (set_member(BOB, encryption_pub_key=CAROL.encryption_public_key_pem), True, 1),
        (actions.remove_member(CAROL.member_id), True, 1),
    ):
        share, secret = await service.get(share_path), await service.table(LEDGER_SECRET)
        await service.accept(change)
        assert await service.get(share_path) != share, change
        assert (await service.table(LEDGER_SECRET) != secret) == rekeys, change
        assert (await service.get("service/info"))["configuration"]["recoveryThreshold"] == threshold
    assert (await service.get("service/info"))["configuration"]["recentCoseProposalsWindowSize"] == 50
    with pytest.raises(GovernanceError, match="not a known member"):
        await service.propose(CAROL, ADD_USER)
    service.voters = [ALICE, replace(BOB, encryption_key_pem=CAROL.encryption_key_pem)]


async def check_recovery(service: GovernedService) -> None:
    previous = await service.node.service_certificate()
    same_service = action("assert_service_identity", service_identity=previous)
    outdated = await service.propose(ALICE, same_service, ADD_USER)
    # The shares must be for the new secret, although the threshold changes after the rekey.
    await service.accept(same_service, actions.trigger_ledger_rekey(), actions.set_recovery_threshold(2))
    calls = (await call_app(service))["calls"]
    await check_ledger_files(service)
    service.node.node.kill()
    service.node = await service.sandbox.recover("recovered", previous, ledger=service.node.ledger)
    await service.sandbox.serving(service.node)

    async def assert_shares_cannot_change() -> None:
        for change in (
            set_member(CAROL),
            set_member(BOB, encryption_pub_key=None),
            actions.remove_member(BOB.member_id),
            action("set_service_configuration", recovery_threshold=1),
            actions.trigger_recovery_shares_refresh(),
        ):
            await service.assert_refused("during a recovery", change)

    await assert_shares_cannot_change()
    current = await service.node.service_certificate()
    await service.assert_refused("previous_service_identity is required", actions.transition_service_to_open(current))
    await service.accept(actions.transition_service_to_open(current, previous))
    await assert_shares_cannot_change()
    async with await service.client() as client:
        assert [(await client.submit_share(member)).complete for member in service.voters] == [False, True]
    await service.wait_until_open()
    assert await call_app(service) == {"calls": calls + 1}
    await service.vote(ALICE, outdated)
    with pytest.raises(GovernanceError, match="not the current service certificate"):
        await service.vote(BOB, outdated)


async def check_replacement(service: GovernedService) -> None:
    example = re.findall(r"```js\n(.*?)```", reference_page(), re.DOTALL)[0]
    await service.accept(action("set_constitution", constitution=f"{SOURCE}\n{example}"))
    assert (await service.propose(ALICE, action("set_daily_limit", amount=5))).state == "Open"


def reference_page() -> str:
    return (ROOT / "docs/reference/constitution.md").read_text()


async def test_every_action_has_its_effect_and_is_documented(service: GovernedService) -> None:
    await check_users(service)
    await check_application(service)
    await check_jwt(service)
    await check_join_policy(service)
    await check_nodes(service)
    await check_certificates(service)
    await check_members_and_shares(service)
    await check_recovery(service)
    await check_replacement(service)

    assert service.applied == set(re.findall(r'define\w*Action\(\s*"(\w+)"', SOURCE))
    assert service.applied == set(re.findall(r"^\| `(\w+)` \|", reference_page(), re.MULTILINE))


async def test_majority_counts_only_active_members_that_are_not_operators(service: GovernedService) -> None:
    await service.accept(set_member(CAROL))
    await add_voters(service, BOB)
    tied = await service.propose(OPERATOR, ADD_USER)
    assert [await service.vote(member, tied) for member in (OPERATOR, ALICE)] == ["Open", "Open"]
    assert await service.vote(BOB, tied, NO) == "Rejected"

    await service.activate(CAROL)
    passed = await service.propose(ALICE, ADD_USER)
    assert [await service.vote(member, passed, NO) for member in (OPERATOR, ALICE)] == ["Open", "Open"]
    assert [await service.vote(member, passed) for member in (BOB, CAROL)] == ["Open", "Accepted"]


@pytest.fixture
async def founded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[GovernedService]:
    """A service that is not open yet. Of its three founders, only Alice is active."""
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", [str(file) for file in FILES])
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, [ALICE, BOB, CAROL], build=Build.of(LATEST))
    try:
        service = GovernedService(sandbox, await sandbox.start(), [ALICE, BOB])
        await sandbox.serving(service.node)
        await service.activate(ALICE)
        yield service
    finally:
        await sandbox.close()


async def test_first_founder_cannot_decide_alone(founded: GovernedService) -> None:
    opening = actions.transition_service_to_open(await founded.node.service_certificate())
    for change in (actions.remove_member(BOB.member_id), ADD_OPERATOR, opening):
        assert await founded.vote(ALICE, await founded.propose(ALICE, change)) == "Open"
    assert await founded.vote(ALICE, await founded.propose(ALICE, ADD_USER), NO) == "Open"


async def test_founder_who_never_acknowledges_counts_only_until_the_opening(founded: GovernedService) -> None:
    opening = await founded.propose(ALICE, actions.transition_service_to_open(await founded.node.service_certificate()))
    await founded.vote(ALICE, opening)
    await founded.activate(BOB)
    assert await founded.vote(BOB, opening) == "Accepted"
    await founded.wait_until_open()

    assert await founded.vote(ALICE, await founded.propose(ALICE, ADD_USER)) == "Open"
    assert await founded.vote(ALICE, await founded.propose(ALICE, actions.trigger_snapshot()), NO) == "Rejected"


async def test_member_added_before_the_opening_counts_only_once_it_is_active(founded: GovernedService) -> None:
    await founded.activate(BOB)
    await founded.accept(set_member(USER), set_member(CAROL, member_data={"name": "Carol"}))
    three_voters = await founded.propose(ALICE, ADD_USER)
    assert await founded.vote(ALICE, three_voters, NO) == "Open", "Carol is still a founder"
    await founded.accept(actions.trigger_snapshot())

    await founded.activate(USER)
    four_voters = await founded.propose(ALICE, ADD_USER)
    assert [await founded.vote(member, four_voters) for member in (ALICE, BOB, USER)] == ["Open", "Open", "Accepted"]


async def test_founder_that_is_an_operator_member_does_not_count(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", [str(file) for file in FILES])
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, [ALICE, OPERATOR], build=Build.of(LATEST))
    (data := tmp_path / "data.json").write_text('{"is_operator": true}')
    configuration = sandbox.configuration

    def with_operator_data(name: str, command: Any, host: str, **more: Any) -> dict[str, Any]:
        command["start"]["members"][1]["data_json_file"] = str(data)
        return configuration(name, command, host, **more)

    monkeypatch.setattr(sandbox, "configuration", with_operator_data)
    try:
        service = GovernedService(sandbox, await sandbox.start(), [ALICE])
        await sandbox.serving(service.node)
        await service.activate(ALICE)
        assert await service.vote(ALICE, await service.propose(ALICE, ADD_USER)) == "Accepted"
    finally:
        await sandbox.close()


async def test_changes_to_voters_or_rules_drop_open_proposals(service: GovernedService) -> None:
    await add_voters(service, BOB)
    for change in (
        action("set_constitution", constitution=SOURCE),
        actions.add_virtual_host_data(UNKNOWN_ID),
        actions.set_member_data(OPERATOR.member_id, {"is_operator": True, "may_replace": []}),
        ADD_OPERATOR,
        actions.remove_member(BOB.member_id),
    ):
        stale = await service.propose(BOB, ADD_USER)
        await service.vote(BOB, stale)
        await service.accept(change)
        assert (await service.get(f"members/proposals/{stale.proposal_id}"))["proposalState"] == "Dropped"


async def test_operator_needs_votes_beyond_its_routine_work(service: GovernedService) -> None:
    snapshot, node_id = actions.trigger_snapshot(), service.node.node.node_id
    opening = actions.transition_service_to_open(await service.node.service_certificate())
    assert (await service.propose(ALICE, snapshot)).state == "Open"
    for other in (ADD_USER, ADD_OPERATOR, opening, actions.add_virtual_host_data(UNKNOWN_ID)):
        assert (await service.propose(OPERATOR, snapshot, other)).state == "Open"

    changes = actions.transition_node_to_trusted(node_id, YESTERDAY), actions.remove_node(UNKNOWN_ID)
    for limit, states in (
        ([], ["Open", "Open"]),
        (None, ["Open", "Open"]),
        ([node_id], ["Accepted", "Open"]),
        ([UNKNOWN_ID], ["Open", "Accepted"]),
    ):
        await service.accept(actions.set_member_data(OPERATOR.member_id, {"is_operator": True, "may_replace": limit}))
        assert [(await service.propose(OPERATOR, change)).state for change in changes] == states


async def test_lockouts_and_mistyped_ids_fail_and_change_nothing(service: GovernedService) -> None:
    await service.accept(set_member(BOB))
    before = [await service.get(f"service/{path}") for path in ("members", "users", "nodes", "info")]
    for message, change in (
        ("no active voter", actions.remove_member(ALICE.member_id)),
        ("no active voter", set_member(ALICE, encryption_pub_key=None, member_data={"is_operator": True})),
        ("must not have an encryption key", actions.set_member_data(ALICE.member_id, {"is_operator": True})),
        ("recovery participants (0)", set_member(ALICE, encryption_pub_key=None)),
        ("recovery participants (1)", actions.set_recovery_threshold(2)),
        ("no trusted node", actions.remove_node(service.node.node.node_id)),
        ("does not exist", actions.remove_member(UNKNOWN_ID)),
        ("does not exist", action("remove_user", user_id=UNKNOWN_ID)),
        ("does not exist", action("remove_snp_host_data", host_data=UNKNOWN_ID)),
    ):
        await service.assert_refused(message, ADD_USER, change)
    assert [await service.get(f"service/{path}") for path in ("members", "users", "nodes", "info")] == before


async def test_recovery_members_can_change_before_the_service_opens(new_service: GovernedService) -> None:
    await new_service.accept(actions.set_recovery_threshold(2), set_member(BOB))
    await new_service.assert_refused("recovery participants (1)", set_member(BOB, recovery_role="Owner"))
    await new_service.assert_refused("Open it first", actions.trigger_ledger_rekey())
    await new_service.accept(actions.set_recovery_threshold(1), set_member(ALICE, recovery_role="Owner"))
    await new_service.accept(actions.transition_service_to_open(await new_service.node.service_certificate()))
    assert (await new_service.get(f"service/members/{ALICE.member_id}"))["recoveryRole"] == "Owner"


async def test_invalid_proposals_are_refused_before_any_vote(new_service: GovernedService) -> None:
    unusable_keys = [
        key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
        for key in (rsa.generate_private_key(65537, 1024), ec.generate_private_key(ec.SECP384R1()))
    ]
    incomplete = "\n".join(file.read_text() for file in FILES if file.name != "replacement.js")
    await new_service.assert_refused("proposal.actions must be non-empty")
    for message, invalid in (
        *(("does not define", action(name)) for name in ("constructor", "__proto__", "toString")),
        *(("RSA public key", set_member(BOB, encryption_pub_key=key)) for key in unusable_keys),
        ("args must be an object", {"name": "trigger_snapshot", "args": []}),
        ('the key "encryption_key" in args', set_member(BOB, encryption_key="")),
        ("free of private keys", set_member(BOB, cert=BOB.certificate_pem + BOB.key_pem)),
        ("a single certificate", set_member(BOB, cert=BOB.certificate_pem * 2)),
        ("a PEM certificate", action("set_user", cert="text")),
        ("needs an encryption_pub_key", set_member(USER, recovery_role="Owner")),
        ("must not have an encryption key", set_member(BOB, member_data={"is_operator": True})),
        ("is_operator must be true or false", set_member(USER, member_data={"is_operator": "true"})),
        ("64 lowercase", actions.remove_node(UNKNOWN_ID.upper())),
        ("from 1 to 254", actions.set_recovery_threshold(0)),
        ("a time such as", actions.set_service_certificate_validity("tomorrow")),
        ("must not exceed 365", actions.set_service_certificate_validity(YESTERDAY, 366)),
        ("must not exceed 365", actions.set_all_nodes_certificate_validity(YESTERDAY, 366)),
        ("SHA-256", action("add_snp_host_data", host_data=UNKNOWN_ID, security_policy="policy")),
        ("https URL", action("set_jwt_issuer", issuer="name", auto_refresh=True, ca_cert_bundle_name="ca")),
        ("in base64", action("set_jwt_issuer", issuer="a", jwks={"keys": [{"kid": "a", "kty": "RSA", "x5c": ["a"]}]})),
        ("an HTTP method", set_app({"fetch": ENDPOINT})),
        ("not in the bundle", set_app({"post": {**ENDPOINT, "js_module": "other.js"}})),
        ("appears twice", set_app({"post": ENDPOINT, "POST": ENDPOINT})),
        ("appears twice", set_app({"post": {**ENDPOINT, "authnPolicies": []}})),
        ("proposed constitution", action("set_constitution", constitution=SOURCE + "}")),
        ("could never be replaced", action("set_constitution", constitution=incomplete)),
    ):
        with pytest.raises(GovernanceError, match=f"ProposalFailedToValidate.*{re.escape(message)}"):
            await new_service.propose(ALICE, invalid)


async def test_broken_replacement_is_refused_if_ccf_cannot_check_it(new_service: GovernedService) -> None:
    like_ccf_6 = SOURCE.replace("ccf.gov?.validateConstitution", "undefined")
    await new_service.accept(action("set_constitution", constitution=like_ccf_6))
    unexported = SOURCE.replace("export function resolve", "function resolve")
    for message, broken in (("must export", unexported), ("not compile", SOURCE + "("), ("not compile", SOURCE * 2)):
        await new_service.assert_refused(message, action("set_constitution", constitution=broken))
    await new_service.accept(action("set_constitution", constitution=unexported + "export { resolve };"))


@pytest.mark.parametrize("version", [LTS, LATEST])
def test_constitution_check_reports_no_warning(version: str) -> None:
    findings = try_constitution(SOURCE, CCFVersion.parse(version), make_sample())
    assert [one for one in findings if one.verdict is not Verdict.WORKS] == []
