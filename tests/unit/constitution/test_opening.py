"""Tests the evaluation of whether members could open a recovered service, and its limits."""

import asyncio
import pickle
import subprocess
import sys
from dataclasses import replace

import pytest

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.cli.preflight.members import judge_initial_votes
from ccf_operator.constitution import sandbox
from ccf_operator.constitution.opening import POSSIBLE, Consortium, Member, Outcome
from ccf_operator.constitution.opening_votes import evaluate
from support.consortium.members import generate_member, generate_operator_member
from support.consortium.voting_rules import MAJORITY, constitution
from support.docs.pages import ROOT

pytestmark = pytest.mark.component

EXCLUDING = constitution("yes === voters", "!data?.isOperator")
ROLES = 'ccf.kv["public:ccf.gov.roles"].size'
FLAG = {"isOperator": True}


def consortium(active: int, accepted: int = 0, data: object = None) -> Consortium:
    people = (Member(f"m{n}", n < active, f"certificate {n}", "key") for n in range(active + accepted))
    return Consortium((*people, Member("own", False, "certificate", data=data)), "own")


CASES = {
    "majority of one": (MAJORITY, consortium(1), Outcome.BLOCKED, False, "resolve()"),
    "majority of two": (MAJORITY, consortium(2), Outcome.POSSIBLE, True, ""),
    "majority of three": (MAJORITY, consortium(3), Outcome.FRAGILE, True, "resolve()"),
    "second member inactive": (MAJORITY, consortium(1, 1), Outcome.BLOCKED, False, "acknowledge"),
    "no active member": (MAJORITY, consortium(0, 2), Outcome.BLOCKED, False, "acknowledge"),
    "unanimity": (constitution("yes === voters"), consortium(2, 1), Outcome.BLOCKED, False, "resolve()"),
    "excluded": (EXCLUDING, consortium(0, 2, FLAG), Outcome.POSSIBLE, True, ""),
    "other spelling": (EXCLUDING, consortium(2, 0, {"is_operator": True}), Outcome.BLOCKED, False, "isOperator"),
    "too few members": (constitution("yes > 2"), consortium(2), Outcome.IMPOSSIBLE, True, "resolve()"),
    "too few active": (constitution("yes > 2"), consortium(2, 1), Outcome.IMPOSSIBLE, True, "acknowledge"),
    "one proposer": (constitution('proposer === "m1"'), consortium(2), Outcome.POSSIBLE, True, ""),
    "operator proposes": (constitution('proposer === "own"'), consortium(2), Outcome.FRAGILE, True, ""),
    "throws if active": (constitution("yes", "!data?.a.b"), consortium(1, 0, {}), Outcome.BLOCKED, False, ""),
    "always throws": (constitution("missing"), consortium(1), Outcome.UNKNOWN, False, ""),
    "invalid": (MAJORITY.replace("valid: true", "valid: false"), consortium(2), Outcome.UNKNOWN, False, ""),
    "own table": (constitution(ROLES), consortium(1, 0, FLAG), Outcome.UNKNOWN, False, ""),
    "own table and flag": (constitution(ROLES, "!data?.isOperator"), consortium(1, 0, FLAG), Outcome.UNKNOWN, True, ""),
}


@pytest.mark.parametrize(("source", "members", "outcome", "may_activate", "fix"), CASES.values(), ids=CASES)
def test_outcome_depends_on_the_rule_and_the_members(source, members, outcome, may_activate, fix) -> None:
    found = evaluate(source, members)
    assert (found.outcome, found.may_activate) == (outcome, may_activate)
    assert fix in found.fix


def test_previous_operator_member_is_not_expected_to_vote() -> None:
    members = (*consortium(2).members, Member("previous", True, "certificate", data=FLAG))
    assert evaluate(MAJORITY, Consortium(members, "own")).outcome is Outcome.BLOCKED


def test_share_holder_votes_even_if_the_secret_has_its_key() -> None:
    assert evaluate(MAJORITY, replace(consortium(1), operator="m0")) == POSSIBLE


@pytest.mark.parametrize(
    "script",
    [
        '/(a+)+$/.test("a".repeat(99) + "b");',
        "Array.prototype.reverse.call({ length: 2 ** 50 });",
        "const kept = []; for (;;) kept.push(new ArrayBuffer(1e7));",
        "(function again() { again(); })();",
        'import * as os from "os";',
        "JSON.stringify = () => ({});",
        'throw "\\x1b".repeat(1e6);',
    ],
    ids=["regular expression", "native loop", "memory", "stack", "import", "broken result", "long error"],
)
async def test_misbehaving_constitution_is_inconclusive(script, monkeypatch) -> None:
    monkeypatch.setattr(sandbox, "CPU_SECONDS", 1)
    found = await sandbox.evaluate(MAJORITY + script, consortium(2))
    assert found.outcome is Outcome.UNKNOWN
    assert found.message.isprintable()
    assert len(found.message) < 400


WITHOUT_KERNEL_LIMITS = """
import resource, sys
from ccf_operator.constitution import worker
def reject(kind, limits):
    raise ValueError("current limit exceeds maximum limit")
resource.setrlimit = reject
sys.platform = "other"
worker.MEMORY = 20_000_000
"""


@pytest.mark.parametrize(
    ("script", "seconds", "message"),
    [
        ("", 60, POSSIBLE.message),
        ("Array.prototype.reverse.call({ length: 2 ** 50 });", 1, "exceeds the limit"),
        ("const kept = new Uint8Array(9e7).fill(1); for (;;);", 60, "exceeds the limit"),
    ],
    ids=["within the limits", "CPU time", "memory"],
)
async def test_limits_hold_if_the_kernel_rejects_them(script, seconds, message, monkeypatch) -> None:
    start = asyncio.create_subprocess_exec

    async def start_without_limits(python, flags, code, *paths, **options):
        code = code.replace("; main(", f"{WITHOUT_KERNEL_LIMITS}main(")
        # `timeout` forks. A direct child would inherit the peak memory of pytest on Linux.
        return await start("timeout", "70", python, flags, code, *paths, **options)

    monkeypatch.setattr(asyncio, "create_subprocess_exec", start_without_limits)
    monkeypatch.setattr(sandbox, "CPU_SECONDS", seconds)
    assert message in (await sandbox.evaluate(MAJORITY + script, consortium(2))).message


def test_worker_cannot_open_files(tmp_path) -> None:
    (key := tmp_path / "key").touch()
    code = f"{sandbox.START_WORKER}; main(5); open({str(key)!r})"
    request = pickle.dumps((MAJORITY, consortium(2)))
    done = subprocess.run([sys.executable, "-c", code, *sys.path], input=request, capture_output=True)
    assert b"Possible" in done.stdout
    assert b"Too many open files" in done.stderr


async def test_slow_worker_is_killed_without_a_verdict(monkeypatch) -> None:
    children = []

    async def time_out(child, _):
        children.append(child)
        raise TimeoutError

    monkeypatch.setattr(asyncio.subprocess.Process, "communicate", time_out)
    assert (await sandbox.evaluate(MAJORITY, consortium(2))).outcome is Outcome.NOT_RUN
    assert [one.returncode for one in children] == [-9]


SHIPPED = {file.name: file.read_text() for file in (ROOT / "operator/ccf_operator/constitution/default").glob("*.js")}


@pytest.mark.parametrize("active", [0, 1, 2, 3])
def test_founders_who_are_not_active_do_not_block_a_recovery_or_the_operator_member(active) -> None:
    source = "\n".join(text for _, text in sorted(SHIPPED.items()))
    founders = consortium(active, 3 - active, {"is_operator": True})
    certificate = generate_operator_member("any").certificate_pem
    members = tuple(replace(one, certificate=certificate) for one in founders.members)
    assert evaluate(source, replace(founders, members=members)) == POSSIBLE


@pytest.mark.parametrize(("files", "result"), [(SHIPPED, "pass"), ({"a.js": MAJORITY}, "failure"), ({}, "skipped")])
async def test_check_evaluates_a_manifest(files, result) -> None:
    alice, own = generate_member("alice"), generate_operator_member("own")
    key = {"value": alice.encryption_public_key_pem}
    fields = {
        "image": "ccf",
        "storage": {"size": "1Gi"},
        "constitution": {"configMapRef": {"name": "rules"}},
        "governance": {"operatorMember": {"secretRef": {"name": "own"}}},
        "members": [
            {"name": "alice", "certificate": {"value": alice.certificate_pem}, "encryptionPublicKey": key},
            {"name": "own", "certificate": {"value": own.certificate_pem}, "data": {"is_operator": True}},
        ],
    }
    found = await judge_initial_votes(CCFNetworkSpec.model_validate(fields), {"rules": {"data": files}})
    assert found.result == result, found
