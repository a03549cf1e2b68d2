"""Tests the operator member with real Secrets, RBAC and signatures, and with variants of the test constitution."""

import asyncio
import json
import subprocess
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.operator_member_status import OperatorMemberStatus
from ccf_operator.api.required_action import Actor
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import (
    certificate_time,
    remove_node,
    set_all_nodes_certificate_validity,
    set_member_data,
    set_service_certificate_validity,
)
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.effects import Propose
from ccf_operator.kube.gateway import Gateway
from ccf_operator.render.node_spec import Platform
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from integration.objects import provide, until
from integration.operator_member import (
    RENEWAL_WITHOUT_VOTE,
    SECRET,
    SPEC,
    Grant,
    change_constitution,
    condition,
    gone,
    kill_one_node,
    secret_of,
    usable,
)
from integration.operator_process import operator
from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.consortium.member_client import MemberClient
from support.consortium.members import generate_member, generate_operator_member
from support.domain.given import pod, record
from support.required_actions import required


def required_member_actions(watch: NetworkWatch, since: int) -> set[str]:
    """Return the actions required of members since a status version.

    This omits actions for an administrator, such as checking a slow node.
    """
    return {required(status) for status in watch.statuses()[since:] if required(status, "actor") == Actor.MEMBERS}


def has_node_count(nodes: int) -> Callable[[NetworkWatch], bool]:
    """Return a predicate that is true when the status has this number of nodes."""
    return lambda watch: len(watch.nodes()) == nodes


@pytest.mark.quick
async def test_failed_minority_is_replaced_automatically(governed: World) -> None:
    world = governed
    await world.operator()
    await world.open(governance=SPEC)
    await world.write()

    victim, version = await kill_one_node(world)
    await world.watch.until("it is no part of the service any more", gone(victim))
    await world.running()

    await world.write()
    await world.until_replicated()
    await world.assert_no_data_loss()
    assert required_member_actions(world.watch, version) == set()
    key = world.consortium.operator.key_pem if world.consortium.operator else ""
    assert "".join(key.splitlines()[1:3]) not in json.dumps(world.watch.versions)


@pytest.mark.quick
async def test_network_scales_down_and_up_automatically(governed: World) -> None:
    world = governed
    await world.operator()
    await world.open(governance=SPEC)
    await world.watch.until("the operator's member is active", usable)
    version = len(world.watch.versions)

    for number in (2, 4):
        await world.api.patch(world.path, {"spec": {"nodes": number}})
        await world.running(number)
        await world.watch.until("no others are left", has_node_count(number))

    assert required_member_actions(world.watch, version) == set()


@pytest.mark.extended
async def test_operator_member_proposes_snapshots_at_the_time_interval(governed: World) -> None:
    world = governed
    await world.operator()
    # Since 7.0.0, nodes take these snapshots automatically.
    await world.open(
        governance=SPEC,
        snapshots={"timeInterval": "2s"},
        image="registry.example/ccf-simulator:6.0.28",
        ccfVersion="6.0.28",
    )
    await world.watch.until("one is proposed", lambda s: (s.status["operatorMember"] or {}).get("snapshot"))
    first = world.watch.status["operatorMember"]["snapshot"]
    for _ in range(25):
        await world.write()
    await world.watch.until("and another", lambda s: s.status["operatorMember"]["snapshot"] != first)

    async def is_made() -> bool:
        await world.write()  # a snapshot is complete only after the entries that follow it are committed
        made = (world.kubelet.root / "volumes").glob("*/gen-0/snapshots/*.committed")
        return any(int(path.name.split("_")[1]) > int(first["committed"].partition(".")[2]) for path in made)

    await until("the snapshot is made", is_made)


@pytest.mark.quick
async def test_operator_member_proposes_to_open_a_recovered_service_and_members_vote(governed: World) -> None:
    world = governed
    await world.operator()
    await world.open(governance=SPEC)
    await world.write()
    await world.watch.until("the operator's member is active", usable)

    world.kubelet.kill(*world.majority())
    await world.until_awaiting_members()
    [proposal] = await world.watch.until(
        "the opening is proposed", lambda s: (s.status.get("governance") or {}).get("proposals")
    )
    assert proposal["opens"]
    assert proposal["proposer"] == "the operator"
    assert proposal["missing"] == [one.name for one in world.consortium.members]
    winner = world.watch.attempt["winner"]
    node = world.node(winner["node"])
    async with world.consortium.client(node, winner["serviceCertificate"]) as client:
        await _vote(client, world, proposal["id"])
        for member in world.consortium.members:
            await client.submit_share(member)
    await world.running()
    await world.assert_no_data_loss()


async def _vote(client: MemberClient, world: World, proposal: str) -> None:
    for member in world.consortium.members:
        state = await client.vote(member, proposal)
    assert state.state == "Accepted"


async def test_operator_member_proposes_certificate_renewal_and_members_vote(governed: World) -> None:
    world = governed
    running = await world.operator()
    await world.open(governance=SPEC, certificates={"nodeValidityDays": 1, "serviceValidityDays": 1})
    await world.watch.until("the operator's member is active", usable)
    running.clock.advance(timedelta(hours=17).total_seconds())
    await world.trigger_reconcile()

    def waiting(watch: NetworkWatch) -> dict[str, Any] | None:
        return (watch.status.get("operatorMember") or {}).get("proposal")

    proposal = await world.watch.until("their renewal is proposed", waiting)
    assert len(proposal["what"]) == 2
    node = world.node(next(one["name"] for one in world.watch.nodes(serving=True)))
    async with world.consortium.client(node, world.certificate()) as client:
        await _vote(client, world, proposal["id"])

    def last(watch: NetworkWatch) -> bool:
        found = {one["type"]: one["status"] for one in watch.status["conditions"]}
        return bool(found["CertificatesExpiring"] == "False")

    await world.watch.until("they last", last)


OBSOLETE_NAMES = (
    "const known = Object.keys(handlers);",
    'const known = [...Object.keys(handlers), "trust_node", "retire_node"].filter((n) => !n.endsWith("_node"));',
)
"""An edit that renames the constitution's action to remove a node, as in CCF's operator sample (CCF facts §0.14)."""

"""An edit that allows renewals without a vote."""


@pytest.mark.extended
async def test_member_that_would_block_a_recovery_is_activated_only_after_the_fix(
    governed: World, personal_environment: dict[str, str]
) -> None:
    world = governed
    change_constitution(world, ("member_data?.is_operator", "member_data?.isOperator"))
    await world.operator()
    await world.open(governance=SPEC)

    async def set_data(data: dict[str, bool]) -> None:
        node = world.node(world.watch.nodes(serving=True)[0]["name"])
        action = set_member_data(world.consortium.operator.member_id, data)
        async with world.consortium.client(node, world.certificate()) as client:
            await _vote(client, world, (await client.propose(world.consortium.members[0], [action])).proposal_id)
        await world.trigger_reconcile()

    await world.watch.until("it is withheld", lambda s: condition(s.status).get("reason") == "WouldBlockRecovery")
    assert '{"isOperator": true}' in condition(world.watch.status)["message"]
    command = ["kubectl", "ccf", "check", "bank", "-o", "json"]
    checked = await asyncio.to_thread(subprocess.run, command, env=personal_environment, capture_output=True, text=True)
    assert "isOperator" in checked.stdout

    await set_data({"isOperator": True})
    await world.watch.until("it is activated", usable)

    await set_data({})
    await world.watch.until(
        "the change is reported", lambda s: "MembersCannotOpen" in {one["reason"] for one in s.status["conditions"]}
    )
    assert usable(world.watch)


@pytest.mark.extended
async def test_certificates_are_renewed_without_a_vote_and_the_service_stays_recoverable(governed: World) -> None:
    world = governed
    change_constitution(world, RENEWAL_WITHOUT_VOTE)
    await world.operator()
    await world.open(governance=SPEC)
    await world.write()
    await world.watch.until("the operator's member is active", usable)
    version = len(world.watch.versions)

    # The members backdate the certificates. With an advanced clock, the operator would renew them from a future time.
    since = certificate_time((datetime.now(UTC) - timedelta(days=8)).timestamp())
    aged = [set_service_certificate_validity(since, 10), set_all_nodes_certificate_validity(since, 10)]
    first = world.certificate()
    async with world.consortium.client(world.node(world.majority()[0]), first) as client:
        await client.pass_proposal(world.consortium.members, aged)

    def are_renewed(watch: NetworkWatch) -> bool:
        [expiring] = (one for one in watch.status["conditions"] if one["type"] == "CertificatesExpiring")
        return bool(watch.status["service"]["certificate"] != first and expiring["status"] == "False")

    await world.watch.until("they are renewed", are_renewed)
    assert required_member_actions(world.watch, version) == set()
    await world.write()
    await world.until_replicated()

    world.kubelet.kill(*world.majority())
    await world.recovered()
    assert world.watch.status["recoveries"] == 1
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_action_unknown_to_the_constitution_reports_the_ccf_error_and_requires_members(
    governed: World,
) -> None:
    world = governed
    change_constitution(world, OBSOLETE_NAMES)
    await world.operator()
    await world.open(governance=SPEC)
    _, version = await kill_one_node(world)

    refused = await world.watch.until(
        "the refusal", lambda s: condition(s.status).get("reason") == "Refused" and condition(s.status)
    )

    assert refused["status"] == "False"
    assert "unknown action remove_node" in refused["message"]
    await world.watch.until(
        "members are asked",
        lambda s: (required(s.status, "actor"), required(s.status)) == ("Members", "TrustOrRemoveNodes"),
    )
    members = [status.get("operatorMember") or {} for status in world.watch.statuses()[version:]]
    tries = [(member.get("lastSigned") or {}).get("at") for member in members]
    assert len({at for at in tries if at}) <= 4, "no more often than it waits longer"


# Outdated messages and problems with the Secret. These tests run no nodes.


async def test_a_message_that_is_out_of_date_is_not_sent(
    gateway: Gateway, namespace: str, create_network: Callable[..., dict[str, Any]], control_plane: ControlPlane
) -> None:
    raw = create_network(minimal(governance=SPEC))
    member = generate_operator_member("operator")
    whole = json.dumps({"apiVersion": "v1", "kind": "Secret", **secret_of(member)})
    assert control_plane.kubectl("create", "--namespace", namespace, "-f", "-", stdin=whole).returncode == 0
    message = Propose("bank-0", member.member_id, "token", (remove_node("x"),))
    written = NetworkStatus(
        service=ServiceStatus(certificate=member.certificate_pem),
        nodes=[record("bank-0")],
        operator_member=OperatorMemberStatus(member_id=member.member_id),
    )

    async def why(seconds: float) -> str:
        """Try to send the message `seconds` after the observation, and return the reason for the failure."""
        signs = OperatorMember(gateway.get_secret)
        observation = await Observer(gateway, member=signs).observe(raw)
        observed_at = datetime.now(UTC) - timedelta(seconds=seconds)
        nowhere = {"bank-0": pod("bank-0", ip="127.0.0.1")}
        observation = replace(observation, now=observed_at, pods=nowhere, status=written)
        executor = Executor(gateway, Platform(stage_image="operator"), signs)
        [failure] = await executor.execute((message,), raw, observation, written)
        assert failure.passing
        return failure.why

    overtaken = await why(0)
    assert "proposals:create" not in overtaken, "another operator has written something else"
    await gateway.replace_status(namespace, "bank", raw["metadata"]["resourceVersion"], to_wire(written))
    late = await why(60)
    assert "proposals:create" not in late
    assert late != overtaken
    assert "proposals:create" in await why(0), "it was sent, and nobody is there"


async def condition_message(gateway: Gateway, namespace: str, reason: str) -> str:
    async def probe() -> str | None:
        network = await gateway.get_network(namespace, "bank")
        found = condition((network or {}).get("status") or {})
        return found.get("message") if found.get("reason") == reason else None

    return str(await until(reason, probe))


async def test_each_problem_with_the_member_secret_is_reported_until_it_is_fixed(
    control_plane: ControlPlane,
    operator_kubeconfig: Path,
    gateway: Gateway,
    namespace: str,
    create_network: Callable[..., dict[str, Any]],
    grant: Grant,
    tmp_path: Path,
) -> None:
    await provide(gateway, namespace)
    create_network(minimal(governance=SPEC))
    member, other = generate_operator_member("operator"), generate_member("other")

    def put(secret: dict[str, Any]) -> None:
        control_plane.kubectl("delete", "secret", SECRET, "--namespace", namespace)
        whole = {"apiVersion": "v1", "kind": "Secret", **secret}
        done = control_plane.kubectl("create", "--namespace", namespace, "-f", "-", stdin=json.dumps(whole))
        assert done.returncode == 0, done.stderr

    with operator(operator_kubeconfig, namespace, tmp_path / "operator.log"):
        said = await condition_message(gateway, namespace, "SecretForbidden")
        assert "RoleBinding" in said
        grant()
        said = await condition_message(gateway, namespace, "SecretMissing")
        assert SECRET in said
        put(secret_of(member, other.key_pem))
        await condition_message(gateway, namespace, "SecretUnusable")
        put(secret_of(member))
        await condition_message(gateway, namespace, "ServiceNotAsked")
        assert await gateway.list_pods(namespace, "bank"), "nothing else waits for it"

        control_plane.kubectl(
            "patch", "ccf", "bank", "--namespace", namespace, "--type=merge", "-p", '{"spec":{"governance":null}}'
        )

        async def forgotten() -> bool:
            network = await gateway.get_network(namespace, "bank")
            status = (network or {}).get("status") or {}
            return not condition(status) and "operatorMember" not in status

        await until("a status without it", forgotten)
    log = (tmp_path / "operator.log").read_text()
    assert "PRIVATE KEY" not in log
    assert member.key_pem.splitlines()[1] not in log
