"""A history in which any endpoint of any node can return an error, an unreadable body or an unknown value.

The faulty responses go through the operator's real reader, so the history sees what the operator would make of them.
"""

import copy
import json
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cache

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.ccf.http import Response
from ccf_operator.ccf.node_client import RemoveRefused, read_answer
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import ServiceState
from ccf_operator.ccf.unknown_values import first_unknown
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.controller.operator_member import NotSigned
from ccf_operator.domain import effects as fx
from ccf_operator.domain.governance.members import governance_target
from model.governed import GovernedHistory
from model.history import History, Violation


def error(status, code, message):
    return Response(status, json.dumps({"error": {"code": code, "message": message}}).encode())


NOT_READY = error(503, "FrontendNotOpen", "KV store is not ready.")
BUSY = error(503, "TooManyPendingTransactions", "Too many transactions pending commit on the service.")
NOT_FOUND = error(404, "ResourceNotFound", "Unknown path.")
GARBLED = Response(200, b"<html>\x1b[2J")
UNKNOWN_VALUE = "unknown value"
FAULTS = (NOT_READY, NOT_FOUND, UNKNOWN_VALUE, BUSY, GARBLED)
NEW = "Hibernating"

POLLED = {
    "/node/state": ("state", "store_not_ready"),
    "/node/network": ("network",),
    "/node/consensus": ("consensus", "has_no_consensus"),
    "/node/commit": ("commit",),
    "/node/ready/app": ("ready_app",),
    "/node/ready/gov": ("ready_gov",),
    "/node/network/nodes": ("nodes",),
    "/node/network/removable_nodes": ("removable",),
    "/node/service/previous_identity": ("previous_identity", "previous_identity_key"),
    "/node/version": ("version",),
}
"""The fields of `NodeAnswers` that each endpoint fills, in the order in which the operator polls."""
GOVERNANCE, REMOVE_ROW, SIGN = "/gov/service/info", "DELETE /node/network/nodes", "POST /gov/members/proposals:create"
ENDPOINTS = (*POLLED, GOVERNANCE, REMOVE_ROW, SIGN)
WITH_ENUMS = ("/node/state", "/node/network", "/node/consensus", "/node/network/nodes", GOVERNANCE)
EVERY_NODE = "*"
"""Stands for all nodes, including future ones, as when a CCF release changes an endpoint."""


def _healthy_error(path, answers):
    """Return the error with which CCF answers where the model leaves a field empty, or None."""
    if path.startswith("/node/ready/"):
        return None if getattr(answers, POLLED[path][0]) else Response(503, b"")
    if path == "/node/consensus":
        return NOT_FOUND if answers.has_no_consensus else None
    if answers.store_not_ready and path != "/node/version":
        return NOT_READY
    is_absent = path in ("/node/network", "/node/service/previous_identity") and not getattr(answers, POLLED[path][0])
    return NOT_FOUND if is_absent else None


def _with_unknown_value(path, answers):
    if path == "/node/state" and answers.state is not None:
        return replace(answers, state=replace(answers.state, state=NEW))
    if path == "/node/network" and answers.network is not None:
        return replace(answers, network=replace(answers.network, service_status=NEW))
    if path == "/node/consensus" and answers.consensus is not None:
        return replace(answers, consensus=replace(answers.consensus, membership=NEW, leadership=NEW))
    if path == "/node/network/nodes":
        return replace(answers, nodes=tuple(replace(row, status=NEW) for row in answers.nodes))
    return answers


def with_faults(healthy, faults):
    """Return the poll of a node whose endpoints answer as `faults` says, by path."""
    answers, found, unusable, nothing = healthy, {}, [], NodeAnswers()
    for path, fields in POLLED.items():
        fault = faults.get(path)
        if fault == UNKNOWN_VALUE:
            answers, fault = _with_unknown_value(path, answers), None
        response = fault or _healthy_error(path, healthy)
        if response is None:
            found |= {name: getattr(answers, name) for name in fields}
            continue
        reading = read_answer(path, response, found)
        found |= {name: getattr(nothing, name) for name in fields} | dict(reading.fields)
        unusable += filter(None, [reading.unusable])
    return replace(answers, **found, unusable=tuple(unusable))


@dataclass(frozen=True)
class Fault:
    """An endpoint of a node answers in this way from now on. An `answer` of None repairs it."""

    node: str
    endpoint: str
    answer: Response | str | None


class FaultyEndpoints(History):
    """Adds faulty endpoints to a history. `heal` leaves them faulty."""

    def __init__(self, *arguments, **spec):
        super().__init__(*arguments, **spec)
        self.faults = {}

    def inject(self, fault):
        has_enum = fault.endpoint in WITH_ENUMS
        self.faults[fault.node, fault.endpoint] = fault.answer if has_enum or fault.answer != UNKNOWN_VALUE else GARBLED

    def faults_of(self, node):
        return {
            endpoint: answer
            for whose in (EVERY_NODE, node)
            for (name, endpoint), answer in self.faults.items()
            if name == whose and answer is not None
        }

    def _answers(self, pod, process):
        answers = super()._answers(pod, process)
        return with_faults(answers, self.faults_of(pod.name)) if answers.reached else answers

    def observe(self, between=lambda: None):
        observation = replace(super().observe(between), request_failures=dict(self.refusals.request_failures))
        reported, target = observation.governance, governance_target(observation)
        if reported is None or (fault := self.faults_of(target.name).get(GOVERNANCE)) is None:
            return observation
        if fault == UNKNOWN_VALUE:
            unknown = first_unknown(GOVERNANCE, "status", ServiceState, [NEW])
            return replace(observation, governance=replace(reported, service_status=NEW, unusable=tuple(unknown)))
        answer = UnusableAnswer.error(f"GET {GOVERNANCE}", *fault)
        partial = GovernanceState(reported.members, None, reported.proposals, str(answer), unusable=(answer,))
        return replace(observation, governance=partial)

    def try_effect(self, effect, observation):
        if isinstance(effect, fx.DeleteRetiredNode) and (fault := self.faults_of(effect.through).get(REMOVE_ROW)):
            answer = UnusableAnswer.error(f"{REMOVE_ROW}/{effect.node_id}", *fault)
            self.refusals.record_answer(effect, RemoveRefused(answer))
        elif isinstance(effect, fx.SignAsMember) and (fault := self.faults_of(effect.through).get(SIGN)):
            self.refusals.record_answer(effect, NotSigned(UnusableAnswer.error(SIGN, *fault)))
        else:
            super().try_effect(effect, observation)

    def run_for(self, seconds, step=5):
        until = self.now + timedelta(seconds=seconds)
        while self.now < until:
            self.reconcile()
            self.pass_time(step)
        self.reconcile()

    def reported(self):
        """Return the unexpected answers that an obstacle and the status message show, as (node, endpoint, status)."""
        obstacles = [one for one in self.status.obstacles if one.source is ObstacleSource.CCF]
        return {
            (one.node, one.endpoint, one.status_code)
            for one in self.status.unexpected_answers
            if any(it.object_name == one.node and one.endpoint in it.message for it in obstacles)
        }

    def check_no_silent_stall(self):
        """The network is whole, or the status names a faulty endpoint of a node."""
        if self.is_healthy():
            return
        for node, endpoint, _ in self.reported():
            if any(endpoint.removeprefix("GET ").startswith(faulty) for faulty in self.faults_of(node)):
                return
        raise Violation(f"silent stall: {self.status.phase} {self.status.reason}: {self.status.message}")


class GovernedFaultyEndpoints(FaultyEndpoints, GovernedHistory):
    """The same with an operator member."""


def created(nodes=3, *, governed=False):
    """Return a network that the operator has not reconciled yet."""
    return (GovernedFaultyEndpoints if governed else FaultyEndpoints)(nodes)


@cache
def _opened(nodes, governed):
    history = created(nodes, governed=governed)
    history.settle()
    history.open()
    history.settle()
    for _ in range(3):
        history.write()
    assert history.is_healthy(), history.status.message
    return history


def opened(nodes=3, *, governed=False):
    """Return an open network with some transactions."""
    return copy.deepcopy(_opened(nodes, governed))
