"""Mutation tests: for each recovery rule, the tests catch an operator that breaks it.

Most rules apply to decisions, and a simulation scenario detects the violation. The rules for rendered objects, `stage`
and node connections are covered by the unit tests of those components.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from inspect import iscoroutine, signature
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, get_args
from unittest.mock import ANY

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.decision import Action
from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import AbsenceCause, Command, Ended, LedgerHistory, TerminationEvidence
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.ccf.ledger import branches
from ccf_operator.ccf.ledger.branches import Joined
from ccf_operator.ccf.ledger.checkpoints import NOTHING, SAMPLE, VerifiedLedger
from ccf_operator.ccf.ledger.snapshots import complete_snapshots
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.ccf.pinned_tls import PeerIdentity
from ccf_operator.domain import effects
from ccf_operator.domain.decisions.handlers import abort_attempt
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership import joiner_planning
from ccf_operator.domain.nodes import termination
from ccf_operator.domain.nodes.active_writers import nodes_to_recheck
from ccf_operator.domain.nodes.durability import is_sync_stuck, is_synchronous, updated_durability, with_disk_evidence
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.nodes.signs_of_life import updated_alive_evidence
from ccf_operator.domain.observation import SyncReport
from ccf_operator.domain.quorum import quorum_loss as loss
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.stuck_quorum import updated_stuck_quorum
from ccf_operator.domain.quorum.survivors import nodes_without_answer
from ccf_operator.domain.quorum.traffic import is_missed, seems_hung
from ccf_operator.domain.recovery import ranking, recovered_network, results, tokens
from ccf_operator.domain.recovery.data_loss.assessment import assess_data_loss
from ccf_operator.domain.recovery.fencing import nodes_to_fence
from ccf_operator.domain.recovery.next_attempt import may_begin_attempt
from ccf_operator.domain.recovery.results import Judgement
from ccf_operator.domain.recovery.stalled_candidates import ExclusionRisk
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.steps import attempt as attempt_steps
from ccf_operator.domain.steps import attempt_lifecycle
from ccf_operator.domain.steps.fencing import start_candidates
from ccf_operator.domain.steps.node_records import recall_sighting
from ccf_operator.model import labels
from ccf_operator.model.identity import node_id
from ccf_operator.model.txid import recovered_tx_id
from ccf_operator.render import ccf_config, claim, pod
from ccf_operator.stage import surveying
from ccf_operator.stage.history import StartingPoint
from ccf_operator.stage.reuse import Match, Reuse
from model.checks.invariants import rules_checked
from model.steps import scenarios
from support.domain.given import pod as pod_view

PACKAGE = "ccf_operator"
RULES_PAGE = Path(__file__).parents[3] / "docs" / "development" / "recovery-rules.md"
NOT_RAISED = pytest.fail.Exception
"""The failure of a test whose expected exception is not raised."""


@dataclass(frozen=True)
class UnitTest:
    """A test, given by its module and name. It is called as pytest would, and nothing else in its module is used."""

    module: str
    name: str
    parameters: Mapping[str, Any] = field(default_factory=dict)

    @property
    def function(self) -> Callable[..., Any]:
        test: Callable[..., Any] = resolve_name(f"{self.module}:{self.name}")
        return test


@dataclass(frozen=True)
class Mutation:
    """Replacing `target` with `by` breaks `rule` as `how` describes, and makes `caught_by` fail.

    `target` is relative to the operator's package. It can name the definition or an import, and is replaced everywhere.
    """

    rule: int
    how: str
    target: str
    by: Any
    caught_by: scenarios.Scenario | UnitTest

    def __str__(self) -> str:
        return f"rule {self.rule}: {self.how}"

    def apply(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Replace the target in every module of the operator that has imported it, and in that of the test."""
        original = resolve_name(f"{PACKAGE}.{self.target}")
        monkeypatch.setattr(f"{PACKAGE}.{self.target}", self.by)
        modules = [vars(module) for name, module in sys.modules.items() if name.partition(".")[0] == PACKAGE]
        if isinstance(self.caught_by, UnitTest):
            modules.append(self.caught_by.function.__globals__)
        for attributes in modules:
            for name in [name for name, value in attributes.items() if value is original]:
                monkeypatch.setitem(attributes, name, self.by)

    async def show(self, tmp_path: Path) -> None:
        """Run the scenario, or the test."""
        if not isinstance(self.caught_by, UnitTest):
            self.caught_by()
            return
        test = self.caught_by.function
        available = {"tmp_path": tmp_path, "wording": ANY}  # a change of wording alone must not catch a mutation
        fixtures = {name: value for name, value in available.items() if name in signature(test).parameters}
        done = test(**fixtures, **self.caught_by.parameters)
        if iscoroutine(done):
            await done


def _losers_with_a_result(status, attempt, winner):
    return [status.node(it.node) for it in attempt.candidates if it.tx_id is not None and it.node != winner.node]


def _hung_disk(name: str, **parameters: Any) -> UnitTest:
    return UnitTest("histories.hangs.test_hung_disks", name, parameters)


def _ignores_nodes_with_stuck_syncs(context: Any, observed: ServiceView) -> Any:
    answers = {
        name: it for name, it in observed.answers.items() if not is_sync_stuck(context, context.status.node(name))
    }
    return updated_stuck_quorum(context, replace(observed, answers=answers))


def _traffic(name: str, **parameters: Any) -> UnitTest:
    return UnitTest("histories.hangs.test_hung_traffic", name, parameters)


def _empty_volumes(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.sites.test_empty_volumes", name, parameters)


def _signs_of_life(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.service.test_signs_of_life", name, parameters)


def _stored_signs(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.service.test_stored_signs_of_life", name, parameters)


def _recall_any_sighting(draft, record, annotated):
    record.sightings = None
    recall_sighting(draft, record, annotated)


def _abort_and_forget(context, decision):
    for record in context.status.nodes:
        record.alive_evidence = None
    return abort_attempt(context, decision)


def _evidence_only_without_pod(context, record, proof):
    """A node that answers in its pod counts as running only for as long as it answers."""
    if context.pod(record) is not None and context.answers(record) is None:
        return None
    return updated_alive_evidence(context, record, proof)


def _power_cut(name: str) -> UnitTest:
    return UnitTest("histories.service.test_power_cuts", "test_disaster_loses_only_what_was_approved", {"name": name})


def _active_site(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.sites.test_active_site", name, parameters)


def _cloud(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.cloud.test_cloud_histories", name, parameters)


def _tail_spoils_the_files(*, committed: Any, last: Any, until: Any, **_services: Any) -> Reuse:
    return Reuse(Match.PROVEN, committed.seqno if until is None or last <= until else 0)


def _standing(name: str) -> UnitTest:
    return UnitTest("histories.service.test_standing_approval", name)


def _has_mode(mode: Durability) -> Callable[[Any], bool]:
    return lambda record: record.durability is not None and record.durability.mode is mode


def _durable_if(condition: Callable[[Any, Any], bool]) -> Callable[[Any, Any], Ended | None]:
    """Return a `with_disk_evidence` for which a terminated node's writes are on the disk if the condition holds."""

    def mutated(context: Any, record: Any) -> Ended | None:
        if record.ended is not None and condition(context, record):
            return record.ended.model_copy(update={"durable": True})
        return with_disk_evidence(context, record)

    return mutated


def _ignores_own_vm(record: Any, pod: Any, report: Any) -> Any:
    return updated_durability(record.model_copy(update={"own_vm": None}), pod, report)


def _window_from_last_answer(context: Any) -> timedelta:
    return context.status.quorum.since - context.status.high_water_mark.seen_at


def _window_until_quorum_was_unseen(context: Any) -> timedelta:
    return context.status.quorum.unseen_since - context.status.high_water_mark.confirmed_at


def _only_unreachable(attempt: Any) -> list[Any]:
    return [candidate for candidate in attempt.candidates if candidate.result is CandidateResult.UNREACHABLE]


def _finds_nothing(_context: Any, _since: Any, _trusted: Any) -> None:
    return None


def _holds_nothing(_observation: Any, _pod: Any) -> None:
    return None


def _not_ready_proves_termination(record: Any, pod: Any, machines: Any, now: Any, watched_since: Any) -> Ended | None:
    found = machines.get(record.machine.name) if record.machine is not None else None
    if found is not None and not found.ready:
        return Ended(evidence=TerminationEvidence.CONTAINER_TERMINATED, at=now)
    return _prove_node_termination(record, pod, machines, now, watched_since)


_prove_node_termination = termination.prove_node_termination


def _silence_is_loss(possible: Any, ended: Any, testimonies: Any) -> QuorumLoss:
    return QuorumLoss(True, "nobody answers") if not list(testimonies) else _judge_loss(possible, ended, [])


_judge_loss = loss.judge_loss


def _deadlock_is_proof(context: Draft, observed: ServiceView, found: QuorumLoss) -> ServiceView | None:
    return _reconcile_attempt(context, observed, replace(found, proven=found.permits_fencing))


_reconcile_attempt = attempt_steps.reconcile_attempt


def _unknown_to_any_primary(_context: Draft, view: ServiceView, record: Any) -> bool:
    return view.leader is not None and record.node_id not in {row.node_id for row in view.leader.nodes}


def _winner_is_chosen_again(context: Draft, base: Any, loss: Any) -> Any:
    observed = recovered_network.recovering_view(context)
    context.attempt.winner = None
    return observed


def _no_record(_self: Any, _volume: str) -> Iterator[Any]:
    return iter(())


def _same_generation(*arguments: Any) -> Any:
    record = _new_node(*arguments)
    record.generation = min(record.generation, 1)  # a lowered counter alone is raised again
    return record


_new_node = new_node


def _accept_any_candidate(attempt: Any, answers: Any, report: Any) -> Judgement | None:
    network = answers.network
    return Judgement(
        CandidateResult.RECOVERED,
        tx_id=recovered_tx_id(network.create_tx_id),
        create_tx_id=network.create_tx_id,
        service_certificate=network.service_certificate,
        service_key=network.service_key,
    )


def _by_seqno(found: Any) -> list[Any]:
    return sorted(_recovered(found), key=lambda c: -ranking.ledger_end(c).seqno)


_recovered = ranking.recovered_candidates


def _mark_from_any_service(context: Draft, view: ServiceView) -> HighWaterMark | None:
    commits = [a.commit for a in context.observation.answers.values() if a.commit is not None]
    key = context.status.service.public_key
    if not commits or key is None:
        return context.status.high_water_mark
    return HighWaterMark(tx_id=str(max(commits)), service=key, seen_at=context.now)


def _any_node_reports_open(self: ServiceView) -> bool:
    return any(a.network is not None and a.network.service_status == "Open" for a in self.answers.values())


def _lost_if_winner_terminated(context: Draft, view: Any) -> QuorumLoss:
    record = context.status.node(context.winner.node)
    return QuorumLoss(record is not None and record.ended is not None, "the winner has ended")


def _supersede_after_a_day(context: Draft, view: Any) -> bool:
    attempt = context.attempt
    since = attempt.timeline.chosen_at or context.now
    if context.now - since > timedelta(days=1):
        attempt_lifecycle.supersede_attempt(context, "the members did not come")
    return context.status.attempt is not attempt


def _truncate_lineage(context: Draft) -> None:
    number, winner = context.attempt.number, context.winner
    _complete_attempt(context)
    volume = context.status.volume(winner.volume)
    if volume is not None and number:
        volume.lineage = volume.lineage[-1:]


_complete_attempt = attempt_lifecycle.complete_attempt


def _return_none(*_args: Any, **_kwargs: Any) -> Any:
    return None


def _yield_nothing(*_args: Any, **_kwargs: Any) -> Any:
    return iter(())


def _return_false(*_args: Any, **_kwargs: Any) -> bool:
    return False


def _return_true(*_args: Any, **_kwargs: Any) -> bool:
    return True


def _assume_files_unchanged(verified: VerifiedLedger, _ledger: Any) -> VerifiedLedger:
    return verified


def _sound_from_a_checkpoint_on(lineage: Any, say: Any, reading: Any, verified: Any = None) -> Survey:
    found = _survey(lineage, say, reading, verified)
    return replace(found, sound=True) if verified is not None else found


def _finds_no_damage(*arguments: Any) -> Survey:
    return replace(_survey_whole(*arguments), sound=True)


_survey, _survey_whole = surveying.survey_with_progress, surveying.survey_whole


def _fence_sequentially(context: Draft, loss: Any) -> None:
    attempt = context.attempt
    waiting = [c for c in attempt.candidates if c.result is None]
    others, attempt.candidates = attempt.candidates, waiting[:1] if waiting else attempt.candidates
    _fence(context, loss)
    attempt.candidates = others


_fence = start_candidates


def _judge_ignoring(**believed: Any) -> Any:
    """Return a `judge_recovery` that skips the check of the recovery count or of the previous service."""

    def judge(attempt: Any, answers: Any, report: Any) -> Judgement | None:
        network = answers.network
        if "count" in believed:
            network = replace(network, recovery_count=attempt.base_recovery_count + 1)
        key = attempt.base_service if "previous" in believed else answers.previous_identity_key
        return _judge_recovered(attempt, replace(answers, network=network, previous_identity_key=key), report)

    return judge


_judge_recovered = results.judge_recovery


def _assume_loss_is_proven(context: Draft, view: Any, base: Any, loss: Any) -> Any:
    return _prepare_opening(context, view, base, QuorumLoss(True, ""))


_prepare_opening = attempt_steps.prepare_opening


def _old_certificate(context: Draft, wanted: joiner_planning.WantedJoiners) -> Any:
    return _next_joiner(context, replace(wanted, certificate=context.status.service.certificate or ""))


_next_joiner = joiner_planning.next_joiner


def _keep_failed_generations(context: Draft, why: str) -> None:
    for candidate in context.attempt.candidates:
        volume = context.status.volume(candidate.volume)
        if volume is not None and candidate.generation is not None:
            volume.lineage = [*candidate.lineage, candidate.generation]
    _supersede(context, why)


_supersede = attempt_lifecycle.supersede_attempt


def _always_begin_attempt(context: Draft, loss: QuorumLoss) -> bool:
    return loss.proven and context.status.service.opened_at is not None and context.status.paused is None


def _start_decision_proves_loss(context: Draft, loss: QuorumLoss) -> bool:
    return context.status.attempt is None and (_may_begin(context, loss) or context.status.start is not None)


_may_begin = may_begin_attempt


def _one_token(uid: str, attempt: Any, _assessment: Any) -> str:
    return f"{tokens.attempt_token(uid, attempt)}-any"


def _overwrite_node_id(context: Draft, record: Any) -> None:
    answers = context.observation.answers.get(record.name)
    if answers is not None and answers.node_id is not None:
        record.node_id = answers.node_id


def _writable(order: Any) -> dict[str, Any]:
    container = _ccf(order)
    for mount in container["volumeMounts"]:
        mount["readOnly"] = False
    return container


_ccf = pod.ccf_container


def _move_file(source: Path, target: Path) -> None:
    source.rename(target)


def _unreserved(volume: Path, plan: Any) -> Path:
    directory = volume / f"gen-{plan.generation}"
    directory.mkdir(exist_ok=True)
    return directory


def _owned(*args: Any) -> dict[str, Any]:
    manifest = _claim(*args)
    manifest["metadata"]["ownerReferences"] = [{"kind": "CCFNetwork"}]
    return manifest


_claim = claim.claim


def _start_from_any_snapshot(directories: Any, lineage: Any, *_others: Any) -> StartingPoint | None:
    return next((StartingPoint(one, lineage.committed) for one in complete_snapshots(directories)), None)


def _all_earlier_generations(*arguments: Any) -> tuple[int, ...]:
    *_, record = arguments
    return tuple(range(record.generation))


_join_generations = branches.join_generations


def _with_snapshots(order: Any) -> str:
    config = json.loads(_config_json(order))
    config["command"].get("join", {})["fetch_recent_snapshot"] = True
    return json.dumps(config)


_config_json = ccf_config.config_json


def _admit_any_peer(self: PeerIdentity, certificate: bytes | None) -> None:
    self.proven = node_id(certificate or b"")


def _ignore_pinned_identity(self: PeerIdentity, expected: str | None) -> None:
    _init_peer_identity(self, None)


_init_peer_identity = PeerIdentity.__init__


RULES = {int(number) for number in re.findall(r"^(\d+)\. ", RULES_PAGE.read_text(), re.MULTILINE)}

MUTATIONS = (
    Mutation(
        1,
        "a new attempt replaces the one in progress",
        "domain.recovery.next_attempt.may_begin_attempt",
        _always_begin_attempt,
        scenarios.a_candidate_hangs,
    ),
    Mutation(
        1,
        "a choice is made twice",
        "domain.steps.attempt.reconcile_recovered_network",
        _winner_is_chosen_again,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        1,
        "a stale status is not detected",
        "domain.status_repair.stale_status.find_evidence",
        lambda _context: [],
        scenarios.stale_status_is_restored_after_all_nodes_exit,
    ),
    Mutation(
        1,
        "a running node without a record is stopped",
        "domain.status_repair.stale_status.may_run_ccf",
        lambda _machines, _pod, _now: False,
        UnitTest("unit.domain.status_repair.test_stale_status", "test_running_pod_without_a_record_is_not_deleted"),
    ),
    Mutation(
        1,
        "a pod whose record was removed is released",
        "domain.status_repair.stale_status.describe_written_ledger",
        lambda _status, _pod: None,
        UnitTest(
            "unit.domain.status_repair.test_stale_status",
            "test_outdated_status_blocks_the_network_and_changes_no_workload",
            {"what": "a pod that has ended and wrote the ledger on record"},
        ),
    ),
    Mutation(
        1,
        "decisions are accepted on a stale status",
        "domain.decisions.preconditions.why_not_decide",
        lambda *_, **__: None,
        scenarios.stale_status_is_restored_after_all_nodes_exit,
    ),
    Mutation(
        1,
        "every unlisted PVC counts as a restored surplus PVC",
        "domain.status_repair.stale_status.is_restored_surplus",
        _return_true,
        UnitTest(
            "histories.cloud.test_volume_reuse",
            "test_restored_surplus_pvc_blocks_a_recovery_only_if_it_is_ahead_of_the_status",
            {"is_newer": True},
        ),
    ),
    Mutation(
        1,
        "an older annotation takes the place of a newer one",
        "domain.adoption.volume_annotations.is_older",
        lambda _status, _annotation, _known: False,
        UnitTest(
            "unit.domain.status_repair.test_stale_status",
            "test_network_deletion_does_not_overwrite_a_newer_pvc_annotation",
        ),
    ),
    Mutation(
        1,
        "`stage` accepts an outdated plan",
        "stage.generations.require_current_plan",
        lambda _volume, _plan: None,
        UnitTest(
            "unit.stage.test_staging",
            "test_a_plan_that_is_older_than_the_volume_is_refused",
            {"claimed": {"generation": 3}, "planned": {"generation": 1}},
        ),
    ),
    Mutation(
        2,
        "an edited record stops a node",
        "domain.status_repair.edited_status.mistaken_stops",
        _yield_nothing,
        UnitTest(
            "unit.domain.status_repair.test_edited_status",
            "test_unjustified_stop_of_a_member_node_is_revoked",
            {"heard": False},
        ),
    ),
    Mutation(
        2,
        "an edited record proves a termination",
        "domain.status_repair.edited_status.evidence_of_running",
        _return_none,
        UnitTest(
            "unit.domain.status_repair.test_edited_status",
            "test_serving_node_recorded_as_terminated_is_neither_released_nor_replaced",
        ),
    ),
    Mutation(
        9,
        "an edited high-water mark is trusted",
        "domain.status_repair.edited_status.SETTLED",
        timedelta(days=1),
        UnitTest(
            "unit.domain.status_repair.test_edited_status",
            "test_high_water_mark_above_the_commit_of_every_node_is_corrected",
            {"seen_at": -60, "tx_id": "999.1"},
        ),
    ),
    Mutation(
        2,
        "a Start decision proves a quorum loss",
        "domain.recovery.next_attempt.may_begin_attempt",
        _start_decision_proves_loss,
        scenarios.drill_with_disconnected_kubelets,
    ),
    Mutation(
        2,
        "a Start token can be reused",
        "domain.recovery.tokens.recovery_token",
        lambda *_of_what: "start",
        UnitTest(
            "histories.decisions.test_start_recovery",
            "test_token_of_an_aborted_start_cannot_be_reused",
        ),
    ),
    Mutation(
        2,
        "NotReady is proof",
        "domain.nodes.termination.prove_node_termination",
        _not_ready_proves_termination,
        scenarios.kubelets_are_cut_off,
    ),
    Mutation(
        2,
        "a pod rejection proves that a started node terminated",
        "domain.nodes.termination.has_run",
        _return_false,
        UnitTest(
            "unit.domain.nodes.test_unreported",
            "test_rejected_majority_is_suspected_without_a_recovery_or_pod_deletion",
            {"seconds": 60},
        ),
    ),
    Mutation(
        2,
        "a possibly started joiner is released without a primary",
        "domain.nodes.pod_progress.may_have_started",
        _return_false,
        UnitTest(
            "unit.domain.membership.test_joiner_state",
            "test_joiner_that_may_have_started_is_not_stopped_without_a_primary",
            {"fields": {"pods": {"j": pod_view("j", machine="m2")}}},
        ),
    ),
    Mutation(
        2,
        "an attempt begins before slow nodes can respond",
        "domain.recovery.fencing.may_still_answer",
        _return_false,
        UnitTest(
            "histories.decisions.test_attempt_steps",
            "test_attempt_begins_only_after_running_nodes_have_responded_or_timed_out",
        ),
    ),
    Mutation(
        2,
        "a plain abort discards the evidence that a node runs",
        "domain.decisions.handlers.abort_attempt",
        _abort_and_forget,
        _signs_of_life("test_abort_and_resume_offer_no_second_service", deleted=False),
    ),
    Mutation(
        2,
        "a withdrawn taint discards the evidence that a node runs",
        "domain.nodes.signs_of_life.updated_alive_evidence",
        lambda context, record, proof: proof and updated_alive_evidence(context, record, proof),
        _signs_of_life("test_repeated_taint_offers_no_second_service"),
    ),
    Mutation(
        2,
        "only a node without a pod can outlive a taint",
        "domain.nodes.signs_of_life.updated_alive_evidence",
        _evidence_only_without_pod,
        _signs_of_life("test_nodes_that_answered_in_their_pods_offer_no_second_service"),
    ),
    Mutation(
        2,
        "an abort can name a node that still responds",
        "domain.nodes.active_writers.nodes_to_recheck",
        lambda status, pods: [record for record in nodes_to_recheck(status, pods) if record.ended is not None],
        _signs_of_life("test_wrong_confirmation_is_refused_and_changes_nothing", mistake="responds"),
    ),
    Mutation(
        2,
        "an abort discards what `stage` has just found",
        "domain.steps.node_records.record_active_writers",
        lambda _draft, _record: None,
        UnitTest(
            "histories.service.test_writers_found_by_stage",
            "test_abort_in_the_reconcile_of_the_report_offers_no_second_service",
        ),
    ),
    Mutation(
        2,
        "a response is ignored while the status is outdated",
        "domain.steps.node_records.record_sign_of_life",
        lambda _draft, _record: None,
        _signs_of_life("test_nodes_that_respond_while_the_status_is_outdated_prevent_an_adoption"),
    ),
    Mutation(
        2,
        "a restored status discards the evidence that a node runs",
        "domain.steps.records.recall_sightings",
        lambda _draft: None,
        _stored_signs("test_restored_status_offers_no_second_service_until_the_nodes_are_named", passes=12),
    ),
    Mutation(
        2,
        "an annotation that lags brings the evidence back",
        "domain.steps.node_records.recall_sighting",
        _recall_any_sighting,
        _stored_signs("test_annotation_that_lags_does_not_bring_the_evidence_back", end="named"),
    ),
    Mutation(
        2,
        "evidence does not reach the PVCs while the status is outdated",
        "domain.adoption.volume_annotations.sighting_changes",
        lambda _context: (),
        _stored_signs("test_adoption_by_a_recreated_network_warns_of_the_nodes", how="seen while outdated"),
    ),
    Mutation(
        2,
        "a replayed confirmation ends newer evidence",
        "domain.recovery.tokens.stopped_nodes_token",
        lambda _uid, status: f"stopped-{status.counters.next_attempt}",
        _stored_signs("test_replayed_confirmation_does_not_end_newer_evidence", is_restored=False),
    ),
    Mutation(
        2,
        "an adoption discards the evidence that a node runs",
        "domain.decisions.preconditions.why_not_decide",
        lambda *_, **__: None,
        _signs_of_life("test_outdated_status_with_evidence_is_replaced_only_after_the_nodes_are_named"),
    ),
    Mutation(
        3,
        "a corrected clock hides a gap in the watch",
        "domain.nodes.termination.is_watched_throughout",
        lambda record, since: since <= record.planned_at,
        UnitTest("unit.domain.test_future_times", "test_node_from_the_future_may_have_started_before_the_watch"),
    ),
    Mutation(
        3,
        "`stage` does not check for active writers",
        "stage.active_writers.require_no_active_writers",
        _return_none,
        UnitTest(
            "unit.stage.test_active_writers",
            "test_ledger_change_between_two_checks_is_reported_as_an_active_writer",
            {"change": "grows", "generation": 0},
        ),
    ),
    Mutation(
        2,
        "a deadlock is judged without the silent nodes",
        "domain.quorum.survivors.nodes_without_answer",
        lambda _context: [],
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_unresponsive_node_outside_every_configuration_prevents_the_proof"
        ),
    ),
    Mutation(
        2,
        "a joiner of an earlier service counts as a possible voter",
        "api.status.NetworkStatus.possible_participants",
        lambda status: status.service_nodes(),
        UnitTest(
            "histories.hangs.test_earlier_services",
            "test_second_disaster_is_recovered_while_a_host_of_the_first_is_still_down",
        ),
    ),
    Mutation(
        2,
        "a joiner of the current service is no possible voter",
        "api.status.NetworkStatus.possible_participants",
        lambda status: [record for record in status.service_nodes() if record.joined_at is not None],
        UnitTest(
            "histories.hangs.test_stuck_quorum", "test_nothing_is_fenced_while_a_silent_joiner_may_have_been_trusted"
        ),
    ),
    Mutation(
        2,
        "answers from before a termination count",
        "domain.quorum.survivors.have_terminations_settled",
        _return_true,
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_answers_count_only_if_they_are_newer_than_every_termination"
        ),
    ),
    Mutation(
        2,
        "a survivor that knows of a later commit is ignored",
        "domain.quorum.deadlock.newest_committed",
        lambda recorded, _survivors: [recorded],
        UnitTest("unit.domain.quorum.test_deadlock", "test_one_survivor_that_knows_of_the_commit_prevents_the_proof"),
    ),
    Mutation(
        2,
        "an unsigned reconfiguration counts as permanent",
        "domain.quorum.deadlock.kept_by_all",
        lambda survivors: survivors[0].configs,
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_a_dead_pending_configuration_must_be_signed_on_every_survivor"
        ),
    ),
    Mutation(
        2,
        "every CCF version is assumed to keep unsigned entries",
        "domain.quorum.survivors.keeps_unsigned_entries",
        _return_true,
        UnitTest("histories.service.test_reconfigurations", "test_one_older_node_can_still_discard_an_unsigned_vote"),
    ),
    Mutation(
        2,
        "a candidate is assumed to keep unsigned entries",
        "domain.quorum.deadlock.may_discard",
        lambda survivor, config: survivor.last_signed_seqno < config.seqno and not survivor.keeps_unsigned_entries,
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_a_candidate_may_still_win_and_discard_an_unsigned_configuration"
        ),
    ),
    Mutation(
        2,
        "a member without a record is ignored",
        "domain.quorum.deadlock.has_unknown_members",
        _return_false,
        UnitTest("unit.domain.quorum.test_deadlock", "test_a_member_without_a_record_prevents_the_proof"),
    ),
    Mutation(
        2,
        "a primary forgets the acknowledgements of terminated nodes",
        "domain.quorum.deadlock.may_commit_past",
        _return_false,
        UnitTest("unit.domain.quorum.test_deadlock", "test_a_primary_keeps_the_acknowledgements_of_terminated_nodes"),
    ),
    Mutation(
        2,
        "a deadlock is enough to choose a winner",
        "domain.steps.attempt.reconcile_attempt",
        _deadlock_is_proof,
        UnitTest(
            "histories.service.test_reconfigurations", "test_no_winner_is_chosen_while_the_survivors_cannot_be_stopped"
        ),
    ),
    Mutation(
        2,
        "unresponsive nodes prove a quorum loss",
        "domain.quorum.quorum_loss.judge_loss",
        _silence_is_loss,
        scenarios.all_nodes_are_unresponsive,
    ),
    Mutation(
        2,
        "operator isolation proves a quorum loss",
        "domain.quorum.quorum_loss.judge_loss",
        _silence_is_loss,
        scenarios.the_operator_is_cut_off,
    ),
    Mutation(
        2,
        "the operator does not detect its own isolation",
        "domain.nodes.operator_isolation.is_isolated",
        _return_false,
        scenarios.the_operator_is_cut_off,
    ),
    Mutation(
        2,
        "a loss is not proven again",
        "domain.steps.attempt.prepare_opening",
        _assume_loss_is_proven,
        UnitTest(
            "unit.domain.recovery.test_recovered_network", "test_recovery_pauses_while_the_quorum_loss_is_in_doubt"
        ),
    ),
    Mutation(
        2,
        "a joiner counts as rolled back before the new primary commits",
        "domain.membership.known_to_primary.has_joined_in_vain",
        _unknown_to_any_primary,
        scenarios.backups_elect_a_primary_that_commits_nothing,
    ),
    Mutation(
        2,
        "fencing continues after the quorum returns",
        "domain.recovery.fencing.revocably_fenced",
        _yield_nothing,
        scenarios.a_service_comes_back_before_anything_was_fenced,
    ),
    Mutation(
        3,
        "a candidate starts alongside a node that returned",
        "domain.nodes.records.would_read_beside_writer",
        _return_false,
        scenarios.node_returns_before_its_candidate_is_created,
    ),
    Mutation(
        3,
        "a candidate starts alongside the held pod of a node declared lost",
        "domain.nodes.records.may_return",
        _return_false,
        UnitTest(
            "unit.domain.test_refused",
            "test_candidate_starts_only_after_the_pod_of_an_out_of_service_node_is_released",
            {"held": True},
        ),
    ),
    Mutation(
        5,
        "a candidate with a refused pod times out",
        "domain.recovery.candidates.refusal_of_node",
        lambda *_of_whom: None,
        UnitTest(
            "unit.domain.test_refused", "test_candidate_with_a_rejected_pod_does_not_time_out_and_reports_the_webhook"
        ),
    ),
    Mutation(
        3,
        "no node is fenced",
        "api.status.NetworkStatus.nodes_on_volume",
        _no_record,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        3,
        "fencing has no deadline",
        "domain.recovery.fencing.is_termination_overdue",
        _return_false,
        scenarios.a_survivor_that_is_needed_cannot_be_fenced,
    ),
    Mutation(
        4,
        "a generation is given twice",
        "domain.nodes.new_records.new_node",
        _same_generation,
        scenarios.service_is_recovered_twice,
    ),
    Mutation(
        4,
        "CCF may write to old generations",
        "render.pod.ccf_container",
        _writable,
        UnitTest("unit.render.test_pod", "test_old_generations_cannot_be_written_by_ccf", {"command": Command.RECOVER}),
    ),
    Mutation(
        4,
        "stage moves what it should copy",
        "stage.durable_files.copy_file",
        _move_file,
        UnitTest(
            "unit.stage.test_staging",
            "test_candidate_gets_a_copy_of_the_tail_and_the_old_generation_is_unchanged",
            {"fixture": "damaged/intact"},
        ),
    ),
    Mutation(
        5,
        "older volumes get candidates",
        "domain.recovery.older_volumes.is_provably_older",
        _return_false,
        UnitTest("histories.cloud.test_older_volumes", "test_leftover_volumes_get_no_candidates", {"count": 4}),
    ),
    Mutation(
        5,
        "a volume of a discovered configuration counts as older",
        "domain.recovery.data_loss.assessment.configurations_to_cover",
        lambda attempt: [(ANY, frozenset(attempt.configuration))],
        UnitTest("histories.cloud.test_older_volumes", "test_volume_is_older_only_with_proof", {"doubt": "discovered"}),
    ),
    Mutation(
        5,
        "older volumes are never read",
        "domain.recovery.older_volumes.may_reduce_loss",
        _return_false,
        UnitTest(
            "histories.cloud.test_older_volumes",
            "test_best_older_ledger_is_offered_although_the_candidates_do_not_fit_together",
        ),
    ),
    Mutation(
        5,
        "older candidates keep the capacity",
        "domain.recovery.older_volumes.is_capacity_needed",
        _return_false,
        UnitTest("histories.cloud.test_older_volumes", "test_older_candidates_give_way_when_capacity_returns"),
    ),
    Mutation(
        5,
        "a pinned older volume gets no candidate",
        "domain.recovery.older_volumes.is_named",
        _return_false,
        UnitTest(
            "histories.cloud.test_older_volumes",
            "test_decision_can_name_an_older_volume",
            {"action": Action.PIN, "result": CandidateResult.RECOVERED},
        ),
    ),
    Mutation(
        5,
        "the candidate in a failed zone is waited for",
        "domain.recovery.waiting.is_grace_over",
        _return_false,
        UnitTest("histories.cloud.test_awaited_candidates", "test_zone_failure_adds_only_seconds", {"zones": "abc"}),
    ),
    Mutation(
        5,
        "candidates are skipped while a loss is possible",
        "domain.recovery.waiting.is_loss_ruled_out",
        lambda _context: True,
        UnitTest(
            "histories.cloud.test_awaited_candidates",
            "test_unschedulable_candidates_are_awaited_while_a_loss_is_possible",
        ),
    ),
    Mutation(
        8,
        "a corrected clock shortens the loss window",
        "domain.steps.clock.forget_loss_window",
        lambda _status: None,
        _standing("test_loss_window_is_not_shortened_by_a_corrected_clock"),
    ),
    Mutation(
        8,
        "a standing approval needs the older volumes",
        "domain.recovery.older_volumes.is_provably_older",
        _return_false,
        UnitTest("histories.cloud.test_older_volumes", "test_standing_approval_does_not_need_an_older_volume"),
    ),
    Mutation(
        9,
        "a copy of a final annotation replaces the scan",
        "contract.volume_annotation.VolumeAnnotation.is_copied_to",
        lambda _annotation, _claim_uid: False,
        _empty_volumes("test_status_reports_the_empty_volume_and_the_commit_that_is_missing", is_final=True),
    ),
    Mutation(
        9,
        "an annotation counts as a ledger although the scan found none",
        "domain.adoption.volume_scan.lacks_annotated_ledger",
        lambda _observation, _claim: False,
        _empty_volumes("test_without_an_archive_no_adoption_is_offered_and_ignoring_names_the_missing_commit"),
    ),
    Mutation(
        9,
        "a later service on a volume that cannot be scanned is no possible loss",
        "domain.adoption.orphaned_volumes.unconfirmed_ledgers",
        lambda _context: {},
        _empty_volumes("test_approval_names_the_later_service_of_a_volume_that_can_no_longer_be_scanned"),
    ),
    Mutation(
        10,
        "a skipped candidate need not terminate",
        "domain.recovery.recovered_network.losers",
        _losers_with_a_result,
        UnitTest(
            "histories.cloud.test_awaited_candidates",
            "test_skipped_candidate_on_a_silent_host_keeps_the_members_from_being_asked",
        ),
    ),
    Mutation(
        5,
        "a candidate that hangs is waited for",
        "domain.recovery.results.judge_deadlines",
        _return_none,
        UnitTest("histories.cloud.test_awaited_candidates", "test_hung_candidates_time_out_while_a_loss_is_possible"),
    ),
    Mutation(
        5,
        "a candidate that never starts is waited for",
        "domain.nodes.pod_progress.has_waited_too_long",
        _return_false,
        scenarios.recovery_pods_never_start,
    ),
    Mutation(
        5,
        "a first node that never starts is waited for",
        "domain.nodes.pod_progress.has_waited_too_long",
        _return_false,
        scenarios.first_nodes_never_start,
    ),
    Mutation(
        5,
        "unstarted pods ignore a corrected spec",
        "domain.nodes.outdated_pods.has_outdated_spec",
        _return_false,
        scenarios.unstarted_pods_get_the_corrected_spec,
    ),
    Mutation(
        2,
        "a possibly started joiner is released after a timeout",
        "domain.nodes.pod_progress.may_have_started",
        _return_false,
        UnitTest(
            "unit.domain.membership.test_joiner_state",
            "test_start_deadline_does_not_apply_to_a_joiner_that_has_run",
        ),
    ),
    Mutation(
        5,
        "candidates start one after the other",
        "domain.steps.fencing.start_candidates",
        _fence_sequentially,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        6,
        "every responding candidate counts as recovered",
        "domain.recovery.results.judge_recovery",
        _accept_any_candidate,
        scenarios.volume_holds_an_earlier_service,
    ),
    Mutation(
        6,
        "the recovery count is not checked",
        "domain.recovery.results.judge_recovery",
        _judge_ignoring(count=True),
        scenarios.candidate_reports_wrong_recovery_count,
    ),
    Mutation(
        6,
        "the previous service identity is not checked",
        "domain.recovery.results.judge_recovery",
        _judge_ignoring(previous=True),
        scenarios.candidate_reports_wrong_previous_service,
    ),
    Mutation(
        6,
        "the survey does not count",
        "domain.recovery.results.describe_shortfall",
        _return_none,
        scenarios.candidate_reports_txid_beyond_its_ledger,
    ),
    Mutation(
        6,
        "damage does not count",
        "domain.recovery.results.describe_shortfall",
        _return_none,
        scenarios.damage_hides_committed_entries,
    ),
    Mutation(
        7,
        "candidates are ranked by seqno only",
        "domain.recovery.ranking.recovered_candidates",
        _by_seqno,
        scenarios.primary_appends_entries_that_never_commit,
    ),
    Mutation(
        8,
        "a single recovered ledger is always enough",
        "domain.recovery.data_loss.assessment.find_shortage",
        _yield_nothing,
        scenarios.only_a_lagging_ledger_remains,
    ),
    Mutation(
        8,
        "a candidate that may recover more is not waited for",
        "domain.recovery.ranking.ends_within",
        _return_true,
        scenarios.complete_ledgers_recover_last,
    ),
    Mutation(
        8,
        "later configurations do not count",
        "domain.recovery.data_loss.assessment.sound_surveys",
        _yield_nothing,
        scenarios.configuration_grows_while_operator_is_down,
    ),
    Mutation(
        8,
        "the high-water mark is ignored",
        "domain.recovery.data_loss.assessment.find_loss_below_mark",
        _yield_nothing,
        scenarios.power_cut_loses_observed_commits,
    ),
    Mutation(
        8,
        "unsynced writes are assumed to survive",
        "domain.recovery.data_loss.assessment.why_writes_may_be_lost",
        _return_none,
        scenarios.power_cut_loses_unobserved_commits,
    ),
    Mutation(
        8,
        "a reboot is not detected",
        "domain.nodes.termination.has_run_on",
        _return_true,
        scenarios.power_cut_shows_only_in_boot_ids,
    ),
    Mutation(
        8,
        "the write cache of a pod's own VM is assumed to survive",
        "domain.recovery.data_loss.assessment.had_own_vm",
        _return_false,
        UnitTest(
            "histories.decisions.test_own_vms",
            "test_recovery_requires_approval_unless_enough_nodes_had_no_vm",
            {"with_vm": 3, "trust": True, "required": True},
        ),
    ),
    Mutation(
        8,
        "a deleted Node suffices for a standing approval",
        "domain.recovery.standing_approval.unproven_terminations",
        lambda _context: iter(()),
        _power_cut("deleted Nodes"),
    ),
    Mutation(
        8,
        "the loss is measured from the answer of a survivor that lags",
        "domain.recovery.standing_approval.loss_window",
        _window_from_last_answer,
        _power_cut("operator was down"),
    ),
    Mutation(
        8,
        "the loss is measured until the operator lost sight of the quorum",
        "domain.recovery.standing_approval.loss_window",
        _window_until_quorum_was_unseen,
        _power_cut("late taint"),
    ),
    Mutation(
        8,
        "a node without a quorum confirms the high-water mark",
        "domain.quorum.service.shows_latest_commit",
        _return_true,
        _power_cut("operator was down"),
    ),
    *(
        Mutation(
            8,
            f"{name} count as verified",
            "domain.recovery.standing_approval.unverified_candidates",
            _only_unreachable,
            _power_cut(name),
        )
        for name in ("empty volumes", "damaged volumes")
    ),
    Mutation(
        8,
        "a standing approval waives a transaction that is known to be missing",
        "domain.recovery.standing_approval.loss_beyond_terms",
        lambda *_: iter(()),
        _power_cut("known loss"),
    ),
    Mutation(
        8,
        "an unread volume needs no taint",
        "domain.recovery.standing_approval.is_out_of_service",
        _return_true,
        _standing("test_unread_volume_on_a_host_without_the_taint_is_not_approved"),
    ),
    Mutation(
        8,
        "a power cut cannot erase an opening that the operator did not see",
        "domain.recovery.data_loss.assessment.find_erased_openings",
        lambda *_: (),
        _power_cut("erased opening"),
    ),
    Mutation(
        8,
        "a single node has written every commit",
        "domain.recovery.data_loss.assessment.may_commit_before_writing",
        _return_false,
        _power_cut("single node"),
    ),
    Mutation(
        8,
        "synchronous writes count although they were not verified",
        "domain.nodes.durability.is_synchronous",
        _has_mode(Durability.SYNCHRONOUS),
        _power_cut("flag without effect"),
    ),
    Mutation(
        8,
        "a staging pod verifies the mount of a confidential VM",
        "domain.nodes.durability.updated_durability",
        _ignores_own_vm,
        _power_cut("flag set outside the VM"),
    ),
    Mutation(
        8,
        "the spec's durability counts for every generation",
        "domain.nodes.durability.with_disk_evidence",
        _durable_if(lambda context, _record: context.spec.durability is Durability.SYNCHRONOUS),
        _power_cut("generations from before the change"),
    ),
    Mutation(
        8,
        "a synchronous node on a host that was declared lost has stopped writing",
        "domain.nodes.durability.with_disk_evidence",
        _durable_if(lambda _context, record: is_synchronous(record)),
        _power_cut("partitioned writer"),
    ),
    Mutation(
        8,
        "a periodic sync proves that nothing is missing",
        "domain.nodes.durability.is_synchronous",
        _has_mode(Durability.PERIODIC),
        _power_cut("hung sync"),
    ),
    Mutation(
        8,
        "a sync that hangs is not reported",
        "domain.observation.SyncReport.is_overdue",
        False,
        _power_cut("hung sync"),
    ),
    Mutation(
        8,
        "a power loss after the termination is not noticed",
        "domain.nodes.durability.with_disk_evidence",
        _durable_if(lambda _context, record: record.ended.disk_kept),
        _power_cut("power loss after termination"),
    ),
    Mutation(
        8,
        "forks are not reported",
        "domain.recovery.ranking.find_forks",
        lambda _: [],
        scenarios.primary_appends_entries_that_never_commit,
    ),
    Mutation(
        8,
        "an approval covers more than the reported loss",
        "domain.recovery.tokens.choice_token",
        _one_token,
        scenarios.approval_covers_only_the_reported_loss,
    ),
    Mutation(
        9,
        "a commit of any service raises the high-water mark",
        "domain.quorum.service.updated_high_water_mark",
        _mark_from_any_service,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        9,
        "commits observed while the network was idle are ignored",
        "domain.quorum.service.committed_before",
        lambda _: None,
        UnitTest(
            "unit.domain.quorum.test_service",
            "test_previously_observed_commit_of_the_same_service_raises_the_high_water_mark",
        ),
    ),
    Mutation(
        10,
        "the choice is made again",
        "domain.steps.attempt.reconcile_recovered_network",
        _winner_is_chosen_again,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        10,
        "two open services are not reported",
        "domain.recovery.two_services.request_service_choice",
        lambda context, _base, _loss: AttemptState(context.attempt.phase),
        scenarios.there_are_two_services,
    ),
    Mutation(
        10,
        "losing candidates keep running",
        "domain.recovery.recovered_network.losers",
        lambda *_: [],
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        11,
        "the vote waits for a spare volume to catch up",
        "domain.recovery.awaited_joiners.is_majority_enough",
        lambda _context: False,
        _cloud("test_members_are_asked_while_a_joiner_on_a_spare_volume_still_copies"),
    ),
    Mutation(
        11,
        "a joiner reuses a generation",
        "domain.nodes.new_records.new_node",
        _same_generation,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        11,
        "stage takes any directory",
        "stage.generations.reserve",
        _unreserved,
        UnitTest("unit.stage.test_staging", "test_a_generation_with_content_and_no_manifest_is_refused"),
    ),
    Mutation(
        11,
        "joiners get the certificate of the lost service",
        "domain.membership.joiner_planning.next_joiner",
        _old_certificate,
        scenarios.all_nodes_join_before_members_are_awaited,
    ),
    Mutation(
        11,
        "a lagging joiner counts as joined",
        "domain.membership.known_to_primary.has_caught_up",
        _return_true,
        scenarios.a_joiner_lags_behind,
    ),
    Mutation(
        11,
        "joiners come while the private ledger is read",
        "domain.recovery.recovered_network.service_status",
        lambda _view: "Recovering",
        scenarios.a_joiner_dies_while_the_ledger_is_read,
    ),
    Mutation(
        12,
        "an uncommitted opening counts as open",
        "domain.quorum.service.ServiceView.is_open",
        _any_node_reports_open,
        scenarios.an_opening_is_seen_before_it_commits,
    ),
    Mutation(
        13,
        "the winner's exit counts as a quorum loss",
        "domain.recovery.recovered_network.judge_recovering_loss",
        _lost_if_winner_terminated,
        scenarios.the_winner_dies_among_its_joiners,
    ),
    Mutation(
        13,
        "a service that can no longer open is not abandoned",
        "domain.recovery.recovered_network.confirm_dead_end",
        _return_none,
        scenarios.an_opening_is_seen_before_it_commits,
    ),
    Mutation(
        13,
        "joiners without a ledger are waited for, for ever",
        "domain.recovery.orphaned_joiners.are_joiners_orphaned",
        _return_false,
        scenarios.the_winners_disk_fills_before_its_joiners_have_received_anything,
    ),
    Mutation(
        14,
        "an opening by terminated nodes is always ruled out",
        "domain.recovery.orphaned_joiners.is_opening_excluded",
        lambda _joined, _ended: True,
        UnitTest(
            "unit.domain.recovery.test_orphaned_joiners",
            "test_opening_is_ruled_out_unless_terminated_nodes_could_form_a_majority",
            {"joined": 1, "ended": 2, "excluded": False},
        ),
    ),
    Mutation(
        14,
        "rolled-back joiners prove that the service never opened",
        "domain.recovery.orphaned_joiners.was_never_open",
        _return_true,
        scenarios.service_is_opened_and_lost_while_joiners_are_partitioned,
    ),
    Mutation(
        14,
        "an opened service is forgotten",
        "domain.steps.attempt_lifecycle.record_prior_network",
        _return_none,
        scenarios.service_is_opened_and_lost_while_operator_is_down,
    ),
    Mutation(
        14,
        "a service that members opened early is forgotten",
        "domain.steps.attempt_lifecycle.record_prior_network",
        _return_none,
        scenarios.service_is_opened_early_and_lost,
    ),
    Mutation(
        14,
        "generations of a failed attempt enter the lineage",
        "domain.steps.attempt_lifecycle.supersede_attempt",
        _keep_failed_generations,
        scenarios.winner_dies_before_members_are_awaited,
    ),
    Mutation(
        15,
        "members are given a day",
        "domain.steps.attempt.end_if_lost",
        _supersede_after_a_day,
        scenarios.members_are_slow,
    ),
    Mutation(
        15,
        "expiring certificates are not reported",
        "domain.governance.certificates.expiring_certificates",
        lambda _context: (),
        UnitTest(
            "unit.domain.governance.test_certificates",
            "test_condition_reports_valid_expiring_and_expired_certificates",
            {"left": 1, "status": "True", "reason": "RunOutSoon"},
        ),
    ),
    Mutation(
        16,
        "the only copy of dropped transactions becomes surplus",
        "domain.volumes.dropped.updated_kept_generations",
        lambda *_: None,
        _cloud("test_dropped_transactions_outlive_the_reuse_of_their_volumes", event="replace nodes"),
    ),
    Mutation(
        16,
        "PVCs are deleted with the network",
        "render.claim.claim",
        _owned,
        UnitTest("unit.render.test_claim", "test_pvc_has_no_owner_reference_but_identifies_its_network_and_node"),
    ),
    Mutation(
        16,
        "pods are released even if that destroys a volume",
        "domain.cluster.pod_release.claim_held_by",
        _holds_nothing,
        scenarios.pods_are_deleted_that_hold_ledgers,
    ),
    Mutation(
        16,
        "every volume counts as retained",
        "domain.cluster.pod_release.will_outlive_claim",
        lambda *_: True,
        scenarios.every_claim_is_deleted_in_use_and_two_nodes_die,
    ),
    Mutation(
        16,
        "a pod uses the claim that its label names",
        "domain.observation.PodView.volume",
        property(lambda pod: pod.labels.get(labels.VOLUME)),
        scenarios.pods_that_hold_ledgers_lose_their_labels,
    ),
    Mutation(
        16,
        "any PVC with the expected name is used",
        "domain.cluster.claims.why_not_accepted",
        lambda *_: None,
        scenarios.pvc_is_replaced_by_an_unrelated_pvc,
    ),
    Mutation(
        17,
        "an uncommitted tail makes a joiner copy its whole ledger",
        "stage.reuse.judge_reuse",
        _tail_spoils_the_files,
        _cloud("test_joiner_on_the_volume_of_a_late_primary_copies_nothing"),
    ),
    Mutation(
        17,
        "a lineage keeps only its last generation",
        "domain.steps.attempt_lifecycle.complete_attempt",
        _truncate_lineage,
        scenarios.service_is_recovered_twice,
    ),
    Mutation(
        17,
        "joiners fetch snapshots",
        "render.ccf_config.config_json",
        _with_snapshots,
        UnitTest(
            "unit.render.test_ccf_config", "test_joiner_fetches_no_snapshot_and_retries_within_the_election_timeout"
        ),
    ),
    Mutation(
        18,
        "any peer is accepted as the node",
        "ccf.pinned_tls.PeerIdentity.admit",
        _admit_any_peer,
        UnitTest("unit.ccf.test_node_client", "test_no_request_is_sent_to_a_node_with_the_wrong_id"),
    ),
    Mutation(
        18,
        "the pinned node identity is ignored",
        "ccf.pinned_tls.PeerIdentity.__init__",
        _ignore_pinned_identity,
        UnitTest("unit.ccf.test_node_client", "test_no_request_is_sent_to_a_node_with_the_wrong_id"),
    ),
    Mutation(
        18,
        "a recorded node ID can change",
        "domain.steps.node_records.update_identity",
        _overwrite_node_id,
        UnitTest("unit.domain.nodes.test_records", "test_node_id_is_recorded_at_first_contact_and_never_overwritten"),
    ),
    Mutation(
        18,
        "any service may endorse a node",
        "model.identity.endorsed_by",
        _return_true,
        UnitTest("unit.ccf.test_pinned_tls", "test_node_endorsed_by_another_service_with_the_same_name_is_rejected"),
    ),
    Mutation(
        19,
        "snapshots are not verified",
        "ccf.ledger.snapshots.is_proven",
        _return_true,
        UnitTest("unit.stage.test_history", "test_previous_snapshot_is_used_when_the_newest_is_damaged"),
    ),
    Mutation(
        19,
        "received files are not verified",
        "stage.history.find_starting_point",
        _start_from_any_snapshot,
        UnitTest("unit.stage.test_joining", "test_received_files_that_fail_verification_are_removed"),
    ),
    Mutation(
        19,
        "a snapshot that comes alone need not be signed by the service",
        "ccf.ledger.snapshots.is_signed_by_service",
        _return_true,
        UnitTest("unit.stage.test_backfill", "test_joiner_skips_a_damaged_snapshot"),
    ),
    Mutation(
        19,
        "a candidate that has failed with a snapshot is not tried without",
        "domain.recovery.results.blame_snapshot",
        lambda _candidate, found: found,
        UnitTest(
            "unit.domain.recovery.test_results",
            "test_damage_or_timeout_with_a_snapshot_is_retried",
            {"result": CandidateResult.DAMAGED},
        ),
    ),
    Mutation(
        17,
        "a joiner reuses committed files that an approved loss dropped",
        "stage.reuse.judge_reuse",
        lambda *, committed, **_others: Reuse(Match.PROVEN, committed.seqno),
        UnitTest(
            "unit.stage.test_own_ledger", "test_files_beyond_the_winners_end_are_not_kept", {"directory": "ledger"}
        ),
    ),
    Mutation(
        17,
        "a joiner trusts its files although a later view may have committed them",
        "stage.reuse.judge_reuse",
        lambda *, committed, until, **_others: Reuse(Match.PROVEN, min(committed.seqno, until.seqno)),
        UnitTest(
            "unit.stage.test_own_ledger", "test_files_that_may_be_from_another_branch_are_not_used_without_a_sender"
        ),
    ),
    Mutation(
        17,
        "a node is given a snapshot without the files before it",
        "stage.history.link_files",
        lambda _files, _directory, _otherwise: None,
        UnitTest(
            "unit.stage.test_history", "test_a_candidate_starts_from_the_newest_snapshot_and_has_all_files_before_it"
        ),
    ),
    Mutation(
        19,
        "a snapshot beyond the end of the ledger will do",
        "stage.history.find_starting_point",
        _start_from_any_snapshot,
        UnitTest("unit.stage.test_history", "test_snapshot_beyond_the_end_of_the_ledger_is_not_used"),
    ),
    Mutation(
        19,
        "a snapshot of an earlier service will do",
        "stage.staging.least_snapshot_to_recover_from",
        lambda planned, _survey: planned,
        UnitTest(
            "unit.stage.test_history",
            "test_proven_snapshot_of_an_earlier_service_is_not_used",
            {"status": "Open"},
        ),
    ),
    Mutation(
        19,
        "the next candidate is given the snapshot again",
        "domain.recovery.fencing.history_for_candidate",
        lambda _status, _attempt, spec, _candidate: LedgerHistory(least_snapshot=spec.snapshots.tx_count),
        UnitTest(
            "histories.decisions.test_attempt_steps",
            "test_candidate_that_fails_with_a_snapshot_is_retried_without_it",
            {"snapshot": 167, "exit_code": 1, "next_ones": [None]},
        ),
    ),
    Mutation(
        17,
        "files of a branch that was not chosen are left in",
        "ccf.ledger.branches.join_generations",
        lambda newer, older: Joined(list({file.path.name: file for file in (*older, *newer)}.values())),
        UnitTest(
            "unit.stage.test_history", "test_candidate_history_has_no_files_of_an_abandoned_branch", {"ends_at": 14}
        ),
    ),
    Mutation(
        17,
        "the oldest generation comes first",
        "ccf.ledger.branches.join_generations",
        lambda newer, older: _join_generations(older, newer),
        UnitTest(
            "unit.stage.test_history", "test_candidate_history_has_no_files_of_an_abandoned_branch", {"ends_at": 19}
        ),
    ),
    Mutation(
        6,
        "a gap in the ledger is not detected",
        "stage.surveying.survey_whole",
        _finds_no_damage,
        UnitTest(
            "unit.stage.test_history",
            "test_missing_ledger_file_is_detected_before_and_after_a_snapshot",
            {"missing": "ledger_116-167.committed"},
        ),
    ),
    Mutation(
        26,
        "a joiner copies the ledger that its volume has",
        "stage.joining.lay_out_history",
        _return_none,
        UnitTest(
            "unit.stage.test_staging",
            "test_joiner_needs_disk_space_for_the_missing_part_of_the_ledger",
            {"history": {"leastSnapshot": 1, "lineage": [0]}, "spared": True},
        ),
    ),
    Mutation(
        26,
        "a joiner starts without enough disk space",
        "stage.room.require_room_for_ledger",
        _return_none,
        UnitTest(
            "unit.stage.test_staging",
            "test_joiner_needs_disk_space_for_the_missing_part_of_the_ledger",
            {"history": None, "spared": False},
        ),
    ),
    Mutation(
        24,
        "a joiner may start before the snapshot of the primary",
        "domain.membership.ledger_history.history_for_joiner",
        lambda context, *_: LedgerHistory(least_snapshot=context.spec.snapshots.tx_count),
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_joiner_requires_a_snapshot_at_least_as_recent_as_the_startup_snapshot_of_its_target",
        ),
    ),
    Mutation(
        21,
        "the only copy of dropped transactions is removed",
        "domain.volumes.dropped.updated_kept_generations",
        lambda *_: None,
        _cloud("test_dropped_transactions_outlive_the_reuse_of_their_volumes", event="day"),
    ),
    Mutation(
        21,
        "generations are removed although the spec keeps them",
        "domain.volumes.retention.superseded_generations",
        _all_earlier_generations,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_lineages_removes_only_superseded_generations_outside_a_recovery",
            {"retention": None, "lineage": (2,), "recovering": False, "removed": []},
        ),
    ),
    Mutation(
        21,
        "generations that the ledger needs are removed",
        "domain.volumes.retention.superseded_generations",
        _all_earlier_generations,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_lineages_removes_only_superseded_generations_outside_a_recovery",
            {"retention": "KeepLineages", "lineage": (0, 2), "recovering": False, "removed": [1]},
        ),
    ),
    Mutation(
        21,
        "generations are removed during an attempt",
        "domain.volumes.scrub_reasons.is_at_rest",
        _return_true,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_lineages_removes_only_superseded_generations_outside_a_recovery",
            {"retention": "KeepLineages", "lineage": (2,), "recovering": True, "removed": []},
        ),
    ),
    Mutation(
        21,
        "the last complete copy is removed",
        "stage.scrub.is_complete_copy",
        _return_true,
        UnitTest(
            "unit.stage.test_scrub",
            "test_last_complete_copy_of_the_ledger_is_not_removed",
            {"whole": True, "lost": "ledger_*", "removed": ()},
        ),
    ),
    Mutation(
        21,
        "a ledger that has lost its newest files counts as complete",
        "stage.scrub.is_complete_copy",
        lambda order, survey, damage: order.whole and damage is None and survey.last_signed is not None,
        UnitTest(
            "unit.stage.test_scrub",
            "test_old_generation_is_kept_when_the_current_ledger_has_lost_its_newest_files",
            {"lost": ("ledger_116-*", "ledger_168*"), "removed": ()},
        ),
    ),
    Mutation(
        21,
        "snapshots that a recovery may need are removed",
        "domain.volumes.retention.unneeded_generations",
        _all_earlier_generations,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_all_prunes_snapshots_of_unneeded_generations_after_the_interval",
            {"retention": "KeepAll", "after": 3600, "pruned": [0, 6]},
        ),
    ),
    Mutation(
        21,
        "removals by a killed scrubber are not reported",
        "stage.scrub.removed_generations",
        lambda _volume: (),
        UnitTest(
            "unit.stage.test_scrub",
            "test_next_scrubber_reports_the_removals_of_a_killed_scrubber",
            {"removals": 1},
        ),
    ),
    Mutation(
        26,
        "every volume has room for a joiner",
        "domain.volumes.room.lacks_room",
        lambda _context, _volume: False,
        UnitTest("unit.domain.membership.test_volume_room", "test_joiner_uses_only_volumes_with_enough_disk_space"),
    ),
    Mutation(
        25,
        "every new volume is backfilled at once",
        "domain.membership.backfill.may_backfill",
        _return_true,
        UnitTest("unit.domain.membership.test_backfill", "test_only_one_new_volume_is_backfilled_at_a_time"),
    ),
    Mutation(
        25,
        "a volume that is being backfilled counts",
        "domain.recovery.data_loss.assessment.incomplete_volumes",
        lambda _status: set(),
        UnitTest(
            "unit.domain.membership.test_backfill",
            "test_volume_with_an_unfinished_backfill_does_not_count_for_a_recovery",
        ),
    ),
    Mutation(
        20,
        "files that were verified are taken for unchanged",
        "ccf.ledger.checkpoints.VerifiedLedger.part_of",
        _assume_files_unchanged,
        UnitTest("unit.stage.test_surveying", "test_a_file_that_was_replaced_is_read_again"),
    ),
    Mutation(
        20,
        "a candidate compares only samples of verified files",
        "stage.surveying.survey_with_comparison_deadline",
        lambda _seconds, *others: (surveying.survey_and_checkpoint(*others), surveying.KnownFiles((), NOTHING, ())),
        UnitTest(
            "unit.stage.test_surveying",
            "test_candidate_detects_a_bit_flipped_after_verification",
            {"name": "ledger_43-115.committed", "offset": SAMPLE},
        ),
    ),
    Mutation(
        20,
        "the choice does not wait for the comparison",
        "api.attempt_status.Candidate.awaits_comparison",
        property(lambda _candidate: False),
        scenarios.ledger_is_corrupt_where_ccf_does_not_read,
    ),
    Mutation(
        20,
        "a comparison is deferred without a second copy",
        "domain.recovery.deferral.judge_deferral",
        lambda _context, _candidate: "Deferred",
        UnitTest("histories.cloud.test_deferral", "test_only_remaining_copy_is_compared_first"),
    ),
    Mutation(
        20,
        "files that CCF needs are deferred",
        "stage.comparison.compare_needed_files",
        lambda files, _snapshot, _reading: files,
        UnitTest(
            "unit.stage.test_deferral",
            "test_damage_in_a_needed_file_is_not_deferred",
            {"damaged": "ledger_1-42.committed"},
        ),
    ),
    Mutation(
        20,
        "the volume of a skipped candidate is not scrubbed",
        "domain.recovery.deferral.leaves_comparison_to_scrub",
        lambda _spec, candidate: candidate.survey is not None,
        UnitTest("histories.cloud.test_deferral", "test_damage_on_the_volume_of_a_skipped_candidate_is_found"),
    ),
    Mutation(
        21,
        "a deferred comparison is forgotten",
        "domain.nodes.ledger_sources.uncompared_volumes",
        lambda _status: set(),
        UnitTest(
            "histories.cloud.test_deferral",
            "test_second_disaster_before_the_comparison_deletes_nothing_and_is_repaired",
        ),
    ),
    Mutation(
        20,
        "a recovery depends on comparers",
        "domain.recovery.results.blame_uncompared_files",
        lambda found, _candidate, _failure: found,
        scenarios.comparers_are_refused,
    ),
    Mutation(
        20,
        "a checkpoint is kept after a candidate disproves it",
        "stage.checkpoint_file.forget_verified",
        lambda _volume: None,
        UnitTest(
            "unit.stage.test_surveying",
            "test_corruption_found_by_a_candidate_is_detected_by_later_surveys",
            {"killed_at": "surveying"},
        ),
    ),
    Mutation(
        20,
        "a joiner takes over a ledger that is known to be damaged",
        "domain.volumes.ledgers.is_known_damaged",
        lambda _volume: False,
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_ledger_known_to_be_damaged_is_not_reused",
            {"generation": 3, "damage": "rot", "lineage": []},
        ),
    ),
    Mutation(
        20,
        "a checkpoint needs no signature that fits",
        "stage.surveying.survey_with_progress",
        _sound_from_a_checkpoint_on,
        UnitTest("unit.stage.test_surveying", "test_whole_ledger_is_read_when_verification_from_a_checkpoint_fails"),
    ),
    Mutation(
        21,
        "generations are removed although the ledger is damaged",
        "stage.surveying.survey_whole",
        _finds_no_damage,
        UnitTest("unit.stage.test_scrub", "test_no_generation_is_removed_when_the_current_ledger_is_damaged"),
    ),
    Mutation(
        22,
        "a node that lags behind counts as one that has caught up",
        "domain.membership.known_to_primary.has_caught_up",
        _return_true,
        scenarios.a_new_node_lags_while_nodes_are_replaced,
    ),
    Mutation(
        22,
        "a Pending pod replaces a protected one",
        "domain.rollout.pending_pods.pending_surge_node",
        _finds_nothing,
        UnitTest("histories.service.test_sidecars", "test_stopped_rollout_completes_after_the_fix", {"sidecar": None}),
    ),
    Mutation(
        22,
        "a Pending pod counts as protected",
        "domain.quorum.eviction_protection.eviction_risk",
        lambda *_: None,
        UnitTest("histories.service.test_sidecars", "test_recovery_proceeds_and_a_rollout_corrects_its_pending_pods"),
    ),
    Mutation(
        23,
        "new nodes that fail are tried for ever",
        "domain.rollout.failures.find_failure",
        _finds_nothing,
        UnitTest(
            "histories.service.test_rollouts",
            "test_broken_image_stops_the_rollout_and_failed_nodes_get_the_previous_image",
        ),
    ),
    Mutation(
        23,
        "failed nodes are replaced with the failing revision",
        "domain.context.ReadOnlyContext.node_spec",
        property(lambda context: context.spec),
        UnitTest(
            "histories.service.test_rollouts",
            "test_broken_image_stops_the_rollout_and_failed_nodes_get_the_previous_image",
        ),
    ),
    Mutation(
        24,
        "an interrupted scrub disables snapshots",
        "domain.volumes.scrub_results.was_interrupted",
        lambda *_: False,
        UnitTest(
            "unit.domain.nodes.test_long_scrubs",
            "test_interrupted_scrub_keeps_the_earlier_result",
            {"fault": "power cut"},
        ),
    ),
    Mutation(
        19,
        "a timeout that a lost host caused disables snapshots",
        "domain.recovery.fencing.is_machine_down",
        lambda *_: False,
        UnitTest(
            "unit.domain.recovery.test_comparison",
            "test_timeout_on_a_lost_host_is_not_blamed_on_the_snapshot",
            {"host_is_ready": False, "blamed": None},
        ),
    ),
    Mutation(
        24,
        "candidates start from snapshots that joiners cannot be sent",
        "domain.volumes.snapshots.least_snapshot_of_candidates",
        lambda _status, spec, _checks: spec.snapshots.tx_count,
        UnitTest(
            "unit.domain.recovery.test_fencing", "test_candidates_use_no_snapshot_if_a_volume_could_not_be_scrubbed"
        ),
    ),
    Mutation(
        24,
        "a snapshot that joiners lack is not reported or recorded",
        "domain.recovery.recovered_network.snapshot_that_joiners_lack",
        lambda _failures, _attempt: None,
        scenarios.joiners_get_no_snapshot_before_members_are_asked,
    ),
    Mutation(
        24,
        "a node that has sent no snapshot is asked for ever",
        "domain.membership.ledger_history.history_source",
        lambda context, joiner, _sender: context.status.node(joiner.join_target),
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_source_rotates_after_a_joiner_received_no_snapshot",
            {"no_snapshot": True, "generation": 1, "silent": "", "source": "b"},
        ),
    ),
    Mutation(
        26,
        "a volume that has missed a recovery is sent the whole ledger",
        "stage.own_ledger.intact_prefix",
        lambda *_: (),
        UnitTest("unit.stage.test_joining", "test_a_volume_that_missed_a_recovery_does_not_hold_the_ledger_twice"),
    ),
    Mutation(
        17,
        "files of an earlier service that no snapshot proves are left in",
        "stage.history.keep_files",
        lambda _directory, _files: None,
        UnitTest("unit.stage.test_joining", "test_local_files_after_the_snapshot_are_not_added_to_the_history"),
    ),
    Mutation(
        19,
        "backfilled files are not verified against the snapshot",
        "ccf.ledger.snapshots.is_proven",
        _return_true,
        UnitTest(
            "unit.stage.test_backfill",
            "test_files_that_do_not_prove_the_snapshot_are_not_moved_into_the_history",
            {"fixture": "no-tail"},
        ),
    ),
    Mutation(
        27,
        "joiners that copy a long ledger are trusted together",
        "domain.membership.reconfiguration.joiners_in_turn",
        lambda joiners, _trusted, _copying: list(joiners),
        UnitTest(
            "unit.domain.membership.test_scaling",
            "test_members_are_asked_to_trust_one_joiner_at_a_time_if_the_ledger_is_long",
            {"trusted": "abc", "tx_count": 10, "from_snapshot": "", "silent": "", "expected": "d"},
        ),
    ),
    Mutation(
        20,
        "a volume without a node is never read",
        "domain.volumes.ledgers.spare_volumes",
        lambda _context: [],
        UnitTest(
            "unit.domain.nodes.test_spare_volumes",
            "test_spare_volume_with_a_ledger_of_this_service_is_scrubbed_once_per_interval",
            {"spare": {}, "is_due": True},
        ),
    ),
    Mutation(
        27,
        "joiners of a recovery copy a long ledger together",
        "domain.membership.ledger_history.is_copying_long_ledger",
        lambda _context, _target: False,
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_active_joiner_without_a_snapshot_counts_as_copying_a_long_ledger",
            {"last_signed": 100, "joiner": {}, "said": "PartOfPublicNetwork", "after": 0, "expected": True},
        ),
    ),
    Mutation(
        27,
        "snapshot spacing ignores the entry size",
        "domain.volumes.disk_space.snapshot_spacing",
        lambda snapshots_spec, _check, _divisor: snapshots_spec.tx_count,
        UnitTest(
            "unit.domain.governance.test_snapshots",
            "test_ledger_growth_triggers_one_snapshot_request_without_an_operator_member",
        ),
    ),
    Mutation(
        28,
        "a trusted joiner that never becomes ready is not reported",
        "domain.nodes.unexpected_answers.is_expected",
        lambda _context, _node, answer: answer.status in (404, 503),
        UnitTest("histories.service.test_unexpected_answers", "trusted_joiner_stays_unready"),
    ),
    Mutation(
        28,
        "a recovery waits for a hung disk without a next step",
        "domain.presentation.long_waits.add_long_wait",
        lambda _state, message: message,
        UnitTest("histories.test_long_waits", "test_recovery_on_a_hung_disk_is_never_silent_for_three_minutes"),
    ),
    Mutation(
        28,
        "an exclusion is advised while the candidate shows progress",
        "domain.recovery.stalled_candidates.last_progress",
        lambda _candidate, record: record.planned_at,
        UnitTest("histories.test_long_waits", "test_stage_that_reports_progress_is_not_offered_for_exclusion"),
    ),
    Mutation(
        28,
        "the advice calls the volume of a later release unnecessary",
        "domain.recovery.stalled_candidates.judge_exclusion",
        lambda _context, _excluded: ExclusionRisk.NONE,
        UnitTest(
            "histories.test_long_waits",
            "test_advice_warns_that_the_volume_of_a_later_release_can_hold_a_later_service",
        ),
    ),
    Mutation(
        28,
        "the advice promises an approval that trusted disks do not need",
        "domain.recovery.stalled_candidates.judge_exclusion",
        lambda _context, _excluded: ExclusionRisk.NEEDS_APPROVAL,
        UnitTest("histories.test_long_waits", "test_advice_warns_that_trusted_disks_need_no_approval"),
    ),
    Mutation(
        2,
        "a joiner that refuses /node/state counts as waiting even if it has consensus",
        "ccf.node_responses.NodeAnswers.startup_state",
        lambda answers, _command: "Pending" if answers.store_not_ready else None,
        UnitTest(
            "unit.ccf.test_store_not_ready",
            "test_a_joiner_that_may_have_consensus_is_not_pending",
            {"consensus": (503, b"")},
        ),
    ),
    Mutation(
        5,
        "a replay that reports no progress is abandoned after candidateDeadline",
        "domain.recovery.replay.last_sign_of_life",
        lambda candidate, *_: candidate.progress_at,
        UnitTest(
            "histories.service.test_nodes_outside_a_service", "test_a_long_replay_is_not_abandoned", {"snapshot": 2}
        ),
    ),
    Mutation(
        5,
        "a hung replay is waited for without a limit",
        "domain.recovery.replay.replay_limit",
        lambda *_: timedelta(days=365),
        UnitTest(
            "histories.service.test_nodes_outside_a_service",
            "test_a_hung_replay_times_out_and_its_transactions_are_not_dropped_without_approval",
        ),
    ),
    Mutation(
        16,
        "the second copy is surplus before the comparison",
        "domain.volumes.redundancy.are_nodes_sufficient",
        lambda _context: True,
        UnitTest(
            "unit.domain.volumes.test_surplus_volumes",
            "test_volume_that_may_be_needed_is_neither_surplus_nor_forgotten",
            {"why": "comparison pending"},
        ),
    ),
    Mutation(
        16,
        "a branch that was not chosen is surplus",
        "domain.volumes.redundancy.is_redundant",
        lambda context, volume: not any(context.status.nodes_on_volume(volume.name)),
        UnitTest(
            "unit.domain.volumes.test_surplus_volumes",
            "test_volume_that_may_be_needed_is_neither_surplus_nor_forgotten",
            {"why": "another branch"},
        ),
    ),
    Mutation(
        16,
        "a volume leaves a deleted host before its node is retired",
        "api.status.NetworkStatus.relevant_node_ids",
        lambda _status: set(),
        UnitTest(
            "unit.domain.volumes.test_volume_moves",
            "test_recovery_does_not_take_a_volume_from_a_deleted_host_before_its_node_is_retired",
        ),
    ),
    Mutation(
        29,
        "a new node is placed without regard to zones",
        "domain.placement.arrivals.place_joiner",
        lambda _context, _arrival, volumes: (next(iter(volumes), None), None),
        UnitTest(
            "histories.cloud.test_placement",
            "test_a_rollout_that_begins_in_one_zone_ends_spread",
            {"spread": "Preferred"},
        ),
    ),
    Mutation(
        29,
        "a zone is forgotten with its last host",
        "domain.placement.best_zones.has_narrowed",
        lambda *_: False,
        UnitTest(
            "histories.cloud.test_hosts_on_demand",
            "test_sold_out_zone_is_given_up_and_alerts_until_the_advice_is_followed",
            {"spread": "Preferred"},
        ),
    ),
    Mutation(
        29,
        "a rebooted host gets a new volume",
        "domain.volumes.attachment.awaits_reboot",
        lambda *_: False,
        UnitTest(
            "histories.cloud.test_hosts_on_demand", "test_rebooted_hosts_get_their_volumes_back", {"zones": "abc"}
        ),
    ),
    Mutation(
        29,
        "a rollout removes the oldest node, wherever the new one runs",
        "domain.placement.departures.best_to_replace",
        lambda _context, _trusted, outgoing: outgoing.candidates,
        UnitTest(
            "histories.cloud.test_placement",
            "test_a_rollout_with_one_spare_host_ends_spread",
            {"spread": "Preferred", "nodes": 3, "zones": "abcc", "expected": [1, 1, 1]},
        ),
    ),
    Mutation(
        30,
        "the node's pod is created before the staging report is recorded",
        "domain.staging_pods.awaits_own_pod",
        lambda _record, pod: pod is not None and pod.is_staging,
        UnitTest("histories.service.test_staging_pods", "test_each_step_is_recorded_before_the_next_one_takes_effect"),
    ),
    Mutation(
        30,
        "a node that was stopped while staging gets its pod",
        "domain.staging_pods.awaits_own_pod",
        lambda _record, pod: pod is not None and pod.has_finished_staging,
        UnitTest("histories.service.test_staging_pods", "test_a_node_that_is_stopped_while_staging_never_starts"),
    ),
    Mutation(
        30,
        "the exit of a second CCF process proves that the first one exited",
        "domain.staging_pods.was_started_twice",
        lambda _pod: False,
        UnitTest(
            "histories.service.test_staging_pods",
            "test_a_second_start_on_a_generation_does_not_prove_that_the_first_process_exited",
        ),
    ),
    Mutation(
        30,
        "a node counts as terminated while its staging pod runs",
        "domain.nodes.records.has_unfinished_staging_pod",
        lambda *_: False,
        UnitTest(
            "histories.service.test_staging_pods", "test_a_node_is_not_terminated_while_a_second_staging_pod_runs"
        ),
    ),
    Mutation(
        30,
        "a candidate starts from a ledger that was staged alongside a writer",
        "domain.nodes.records.candidates_staged_too_early",
        lambda _context: [],
        UnitTest(
            "histories.service.test_staging_pods",
            "test_a_candidate_is_staged_again_if_an_earlier_node_turns_out_to_be_running",
        ),
    ),
    Mutation(
        30,
        "no pod holds the PVC between staging and the start of CCF",
        "domain.staging_pods.still_protects_claim",
        lambda *_: False,
        UnitTest(
            "histories.service.test_staging_pods",
            "test_the_staging_pod_keeps_a_deleted_pvc_until_the_nodes_pod_is_scheduled",
        ),
    ),
    Mutation(
        32,
        "every node without a record counts as the network's own",
        "domain.nodes.ownership.is_own_node",
        _return_true,
        UnitTest(
            "histories.service.test_foreign_nodes",
            "test_the_operator_member_withdraws_its_proposal_to_remove_a_foreign_node",
        ),
    ),
    Mutation(
        31,
        "members reach the winner before they are asked",
        "domain.governance.endpoint.service_for_members",
        lambda status: (getattr(status.attempt, "winner", None) or status.service).public_key,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        31,
        "the label is added before the old nodes have lost it",
        "domain.governance.endpoint.has_other_pods",
        lambda *_: False,
        UnitTest(
            "histories.service.test_member_endpoint", "test_the_label_is_not_added_before_the_old_nodes_have_lost_it"
        ),
    ),
    Mutation(
        33,
        "a claim pod from before a corrected clock counts as recent",
        "domain.archive.claim.confirmation_time",
        lambda pod, _now: pod.done_at,
        _active_site("test_members_are_not_asked_on_a_claim_from_the_future"),
    ),
    Mutation(
        33,
        "a corrected clock renews the confirmation of a claim",
        "domain.steps.clock.expire_archive_claims",
        lambda _status, _now: None,
        _active_site("test_members_are_not_asked_on_a_claim_from_the_future"),
    ),
    Mutation(
        33,
        "a winner is chosen without a claim",
        "domain.archive.claim.archive_claim_hold",
        lambda _context: None,
        _active_site("test_no_winner_is_chosen_until_the_claim_succeeds", fault="outage"),
    ),
    Mutation(
        33,
        "a claim from before the choice counts for the winner",
        "domain.steps.active_site.repeat_archive_claim",
        lambda _draft: None,
        _active_site("test_members_are_not_asked_on_a_claim_from_before_the_choice"),
    ),
    Mutation(
        33,
        "a claim never expires",
        "domain.archive.claim.VALID_FOR",
        timedelta.max,
        _active_site("test_request_to_the_members_is_withdrawn_while_the_site_is_cut_off"),
    ),
    Mutation(
        34,
        "a superseded site keeps its nodes",
        "domain.steps.active_site.stop_superseded_site",
        lambda _draft: None,
        _active_site("test_returning_site_stops_and_stays_stopped_without_its_archive", has_nodes=True),
    ),
    Mutation(
        35,
        "the end of the archive is no evidence",
        "domain.recovery.data_loss.assessment.find_loss_below_archive",
        lambda _attempt: (),
        _active_site("test_last_known_end_of_an_unreachable_archive_is_a_known_loss"),
    ),
    Mutation(
        36,
        "nodes are stopped although the archive is failing",
        "domain.archive.switchover.switchover_obstacle",
        lambda *_: None,
        _active_site("test_switchover_is_refused_before_any_node_stops", fault="outage", why="archive"),
    ),
    Mutation(
        36,
        "a ledger is handed over without proof",
        "domain.archive.switchover.handover_hold",
        lambda _context: None,
        _active_site("test_switchover_with_a_possible_loss_cannot_be_approved"),
    ),
    Mutation(
        37,
        "CCF keeps running after the result of a drill",
        "domain.steps.drill.termination_changes",
        lambda _context: (),
        UnitTest("histories.service.test_restore_drill", "test_drill_recovers_and_stops"),
    ),
    Mutation(
        37,
        "a drill passes although CCF recovered less than the backup",
        "domain.restore.drill.drill_failure",
        lambda _context: None,
        UnitTest("histories.service.test_restore_drill", "test_shortened_ledger_fails"),
    ),
    Mutation(
        37,
        "an edited status turns a real network into a drill",
        "domain.restore.drill.is_drill",
        lambda context: context.status.restore_drill is not None,
        UnitTest("histories.service.test_restore_drill", "test_result_in_the_status_of_a_real_network_stops_no_node"),
    ),
    Mutation(
        37,
        "a later network can adopt the volume of a drill",
        "domain.cluster.newer_formats.newer_annotation",
        lambda _claim: None,
        UnitTest("histories.service.test_restore_drill", "test_later_network_cannot_adopt_the_copy"),
    ),
    Mutation(
        5,
        "trusted disks are proof enough to skip a candidate",
        "domain.recovery.waiting.is_loss_ruled_out",
        lambda it: not assess_data_loss(it.status, it.attempt, it.spec.recovery).loss_possible,
        UnitTest(
            "histories.cloud.test_volume_faults",
            "test_trusted_disks_do_not_skip_the_only_volume_whose_host_kept_its_power",
        ),
    ),
    Mutation(
        16,
        "a reused volume forgets its dropped transactions",
        "domain.volumes.dropped.updated_kept_generations",
        lambda *_: None,
        UnitTest(
            "histories.cloud.test_dropped_transactions",
            "test_only_copy_of_dropped_transactions_is_kept_after_its_volume_is_reused",
            {"memory": "intact"},
        ),
    ),
    Mutation(
        16,
        "the old PVCs of a failover are surplus",
        "domain.archive.handed_over_volumes.handed_over_volumes",
        lambda context: {name for name in context.observation.claims if context.status.volume(name) is None},
        UnitTest("histories.sites.test_handed_over_volumes", "test_old_pvcs_of_a_failover_are_not_listed"),
    ),
    Mutation(
        20,
        "a deferral outlives its second copy",
        "domain.recovery.deferral.has_lost_second_copy",
        lambda *_: False,
        UnitTest(
            "histories.cloud.test_volume_faults",
            "test_comparison_is_deferred_only_while_a_second_copy_exists",
            {"copies": 0},
        ),
    ),
    Mutation(
        41,
        "an unclaimed service ignores that its original serves again",
        "domain.archive.unclaimed.is_dormant_original",
        lambda *_: True,
        UnitTest(
            "histories.sites.test_unclaimed_service",
            "test_rival_stops_the_service",
            {"rival": "confirms a quorum", "is_read_first": True},
        ),
    ),
    Mutation(
        41,
        "a copied helper pod works as the original",
        "contract.original_pod.is_original",
        lambda *_: True,
        UnitTest(
            "unit.render.test_copied_pods",
            "test_copy_exits_before_it_begins_its_task",
            {"program": "backup", "metadata": {}},
        ),
    ),
    Mutation(
        41,
        "a copied helper pod of an earlier release keeps running",
        "domain.helper_pods.copies.copied_pod_changes",
        lambda *_: (),
        UnitTest("unit.render.test_copied_pods", "test_copy_from_an_earlier_release_is_deleted", {"owner": "removed"}),
    ),
    Mutation(
        41,
        "a lost original stops the service that has replaced it",
        "domain.archive.unclaimed.may_run_unclaimed",
        lambda *_: False,
        UnitTest("histories.sites.test_unclaimed_service", "test_service_keeps_serving_after_its_status_is_lost"),
    ),
    Mutation(
        42,
        "a copy opens at a new prefix without a warning",
        "domain.recovery.data_loss.assessment.find_unstopped_original",
        lambda *_: (),
        UnitTest(
            "histories.sites.test_single_site",
            "test_restore_to_a_new_prefix_warns_that_the_original_can_still_open",
            {"name": None, "was_applied_again": False},
        ),
    ),
    Mutation(
        42,
        "a takeover forgets the end of the archive",
        "domain.steps.promotion.with_archived_end",
        lambda _draft, adoption, _service: adoption,
        UnitTest(
            "histories.sites.test_single_site", "test_older_disks_need_an_approval_if_the_bucket_fails_after_the_claim"
        ),
    ),
    Mutation(
        38,
        "a node is replaced although only the operator has lost it",
        "domain.quorum.unheard_by_primary.is_lost",
        lambda _ack: True,
        UnitTest(
            "histories.hangs.test_hung_nodes",
            "test_node_that_only_the_operator_cannot_reach_is_kept",
            {"is_busy": False},
        ),
    ),
    Mutation(
        38,
        "a node that the primary has lost counts as working",
        "domain.quorum.unheard_by_primary.is_lost",
        lambda _ack: False,
        UnitTest(
            "histories.hangs.test_hung_nodes",
            "test_failed_node_is_replaced_after_five_minutes",
            {"fault": "one-way loss", "of_primary": False},
        ),
    ),
    Mutation(
        38,
        "a node is replaced without a reliable quorum",
        "domain.quorum.node_verdict.has_reliable_quorum",
        lambda *_: True,
        UnitTest("histories.hangs.test_hung_nodes", "test_nothing_is_replaced_while_the_others_are_no_reliable_quorum"),
    ),
    Mutation(
        38,
        "a node that never caught up is replaced on a timer",
        "domain.rollout.unhealthy_nodes.tolerated_absence",
        lambda *_: timedelta(minutes=5),
        UnitTest("histories.hangs.test_hung_nodes", "test_joiner_that_loads_a_snapshot_for_long_is_kept"),
    ),
    Mutation(
        38,
        "failed nodes are replaced in a loop",
        "domain.rollout.unhealthy_nodes.is_recent_replacement",
        lambda *_: False,
        UnitTest("histories.hangs.test_hung_nodes", "test_replacement_that_also_hangs_is_not_replaced_in_a_loop"),
    ),
    Mutation(
        38,
        "a replacement stops after the removal was proposed",
        "domain.rollout.revisions.is_proposed_as_unhealthy",
        lambda *_: False,
        UnitTest("histories.hangs.test_hung_nodes", "test_replacement_finishes_if_the_node_returns_after_the_proposal"),
    ),
    Mutation(
        38,
        "a failed node leaves first although the cluster has room",
        "domain.rollout.failed_nodes.must_leave_first",
        lambda *_: True,
        UnitTest("histories.hangs.test_hung_nodes", "test_node_that_returns_before_its_removal_is_proposed_is_kept"),
    ),
    Mutation(
        38,
        "a failed node leaves first although its process is not at fault",
        "domain.rollout.failed_nodes.is_process_at_fault",
        lambda *_: True,
        UnitTest(
            "histories.hangs.test_hang_histories",
            "test_history_that_once_failed_heals_or_names_a_step_that_works",
            {"name": "cut_off_without_spare_host"},
        ),
    ),
    Mutation(
        38,
        "one missed answer points to the process",
        "domain.rollout.failed_nodes.is_unresponsive",
        lambda record, _now: record.silence is not None,
        UnitTest("histories.hangs.test_harmless_repairs", "test_one_missed_answer_does_not_point_to_the_process"),
    ),
    Mutation(
        38,
        "proposals that were not read count as absent",
        "domain.observation.Observation.open_proposals",
        property(lambda seen: seen.governance.proposals if seen.governance else ()),
        UnitTest("histories.hangs.test_hang_histories", "test_history_keeps_a_replacement_during_a_vote"),
    ),
    Mutation(
        38,
        "a node table that was not read counts as empty",
        "ccf.node_responses.NodeAnswers.node_table",
        property(lambda answers: {row.node_id: row.status for row in answers.nodes}),
        UnitTest(
            "histories.hangs.test_harmless_repairs",
            "test_operator_member_keeps_its_proposal_after_a_missed_answer",
            {"missed": "node table"},
        ),
    ),
    Mutation(
        38,
        "an unread proposal is shown whatever happens to the nodes",
        "domain.governance.proposals.are_nodes_and_spec_unchanged",
        lambda _context: True,
        UnitTest(
            "histories.hangs.test_outdated_votes",
            "test_no_vote_is_requested_to_trust_a_joiner_that_has_terminated",
            {"unread": "proposals"},
        ),
    ),
    Mutation(
        38,
        "an unread node table keeps every proposal valid",
        "domain.governance.proposals.possibly_valid_changes",
        lambda context, *_: tuple(it for one in context.observation.open_proposals or () for it in one.actions),
        UnitTest(
            "histories.hangs.test_outdated_votes",
            "test_no_vote_is_requested_to_remove_a_node_that_the_quorum_now_needs",
            {"unread": "node table"},
        ),
    ),
    Mutation(
        38,
        "a proposal that passes between two reads counts as absent",
        "domain.rollout.revisions.reprieved_nodes",
        lambda *_: frozenset(),
        UnitTest(
            "histories.hangs.test_harmless_repairs", "test_replacement_stays_if_its_proposal_passes_between_two_reads"
        ),
    ),
    Mutation(
        38,
        "waiting for a host counts as a failure to join",
        "domain.membership.joiner_state.is_spec_on_trial",
        lambda _context: True,
        UnitTest(
            "histories.hangs.test_hang_histories", "test_history_counts_no_failure_while_a_joiner_waits_for_a_host"
        ),
    ),
    Mutation(
        39,
        "a removed node counts as terminated for its volume",
        "api.status.NetworkStatus.live_nodes",
        lambda status: (it for it in status.nodes if it.ended is None and not status.is_removed(it)),
        UnitTest("histories.hangs.test_hung_nodes", "test_recovery_starts_no_joiner_on_the_volume_of_a_removed_node"),
    ),
    Mutation(
        39,
        "a node is disregarded although a configuration contains it",
        "api.status.NetworkStatus.relevant_node_ids",
        lambda _status: set(),
        UnitTest(
            "unit.api.test_removed_nodes",
            "test_retired_node_counts_while_a_configuration_contains_it",
            {"where": "discovered"},
        ),
    ),
    Mutation(
        39,
        "a removed node holds up a recovery",
        "api.status.NetworkStatus.is_removed",
        lambda *_: False,
        UnitTest(
            "histories.hangs.test_hung_nodes", "test_removed_node_does_not_delay_a_later_recovery", {"returns": True}
        ),
    ),
    Mutation(
        40,
        "a silent majority counts as a stuck quorum",
        "domain.quorum.stuck_quorum.is_quorum_stuck",
        lambda _context, observed: observed.primary is None,
        UnitTest("histories.hangs.test_stuck_quorum", "test_silent_majority_that_commits_is_not_fenced"),
    ),
    Mutation(
        40,
        "a network outage is fenced",
        "domain.quorum.stuck_quorum.depends_on_silent_nodes",
        lambda *_: True,
        UnitTest(
            "histories.hangs.test_stuck_quorum",
            "test_network_outage_is_not_fenced_while_a_majority_responds",
            {"third": "crashed"},
        ),
    ),
    Mutation(
        40,
        "a silent joiner is ignored",
        "domain.quorum.stuck_quorum.may_have_unknown_voters",
        lambda *_: False,
        UnitTest(
            "histories.hangs.test_stuck_quorum", "test_nothing_is_fenced_while_a_silent_joiner_may_have_been_trusted"
        ),
    ),
    Mutation(
        40,
        "a commit does not restart the wait",
        "domain.quorum.stuck_quorum.has_committed",
        lambda *_: False,
        UnitTest("histories.hangs.test_stuck_quorum", "test_commit_between_two_reconciles_restarts_the_wait"),
    ),
    Mutation(
        40,
        "unwatched time counts",
        "domain.quorum.stuck_quorum.was_watched",
        lambda *_: True,
        UnitTest("histories.hangs.test_stuck_quorum", "test_time_that_the_operator_did_not_watch_does_not_count"),
    ),
    Mutation(
        40,
        "the operator does not wait",
        "domain.decisions.timed_fencing.is_wait_over",
        lambda _context: True,
        UnitTest("histories.hangs.test_stuck_quorum", "test_service_continues_if_the_hang_ends_before_the_wait"),
    ),
    Mutation(
        40,
        "the survivor is fenced although a loss is possible",
        "domain.decisions.timed_fencing.ledger_obstacle",
        lambda _context: None,
        UnitTest(
            "histories.hangs.test_stuck_quorum",
            "test_nothing_is_fenced_unless_the_ledger_of_the_crashed_node_is_usable",
            {"obstacle": "own VM"},
        ),
    ),
    Mutation(
        40,
        "the survivor is fenced in Manual mode",
        "domain.decisions.timed_fencing.policy_obstacle",
        lambda _context: None,
        UnitTest(
            "histories.hangs.test_stuck_quorum",
            "test_administrator_decides_unless_the_spec_allows_fencing",
            {"recovery": {"mode": RecoveryMode.MANUAL}},
        ),
    ),
    Mutation(
        40,
        "a site is fenced before it has checked its archive",
        "domain.decisions.timed_fencing.is_archive_checked",
        lambda _context: True,
        UnitTest(
            "histories.sites.test_active_site",
            "test_stuck_quorum_is_fenced_only_once_the_archive_can_be_claimed",
            {"fault": "hanging pod"},
        ),
    ),
    Mutation(
        40,
        "a snapshot load is fenced",
        "domain.decisions.timed_fencing.joiner_obstacle",
        lambda _context: None,
        UnitTest("histories.hangs.test_stuck_quorum", "test_quorum_that_waits_for_a_long_snapshot_load_is_not_fenced"),
    ),
    Mutation(
        40,
        "the survivor is fenced although no candidate can start",
        "domain.decisions.timed_fencing.recovery_obstacle",
        lambda _context: None,
        UnitTest("histories.hangs.test_stuck_quorum", "test_nothing_is_fenced_while_the_api_server_refuses_new_pods"),
    ),
    Mutation(
        38,
        "the network is blamed despite an overdue sync",
        "domain.quorum.absence.cause_of_lost_contact",
        lambda *_: AbsenceCause.DISCONNECTED,
        _hung_disk("test_overdue_sync_is_the_cause_of_an_absence", of_primary=False),
    ),
    Mutation(
        38,
        "a volume that may hang is reused",
        "domain.rollout.revisions.may_have_hung_disk",
        lambda _record: False,
        _hung_disk(
            "test_disk_of_a_node_that_the_primary_does_not_hear_is_suspected_and_not_reused",
            version="7.0.19",
            is_suspected=True,
        ),
    ),
    Mutation(
        40,
        "a node with an overdue sync counts as responsive",
        "domain.quorum.stuck_quorum.silent_or_stuck_nodes",
        nodes_without_answer,
        _hung_disk("test_service_recovers_after_one_crash_and_one_overdue_sync", of_primary=False),
    ),
    Mutation(
        40,
        "an unreachable sync container counts as an overdue sync",
        "domain.nodes.durability.is_sync_stuck",
        lambda context, record: context.observation.syncs.get(record.name, SyncReport(0)).is_overdue,
        _hung_disk(
            "test_sync_container_without_a_usable_report_permits_no_fencing", report=SyncReport(600, "No reply.")
        ),
    ),
    Mutation(
        40,
        "a primary is ignored if its reporter has an overdue sync",
        "domain.quorum.stuck_quorum.updated_stuck_quorum",
        _ignores_nodes_with_stuck_syncs,
        _hung_disk("test_primary_that_a_node_with_an_overdue_sync_reports_prevents_fencing"),
    ),
    Mutation(
        40,
        "a commit is ignored if its reporter has an overdue sync",
        "domain.quorum.stuck_quorum.has_committed",
        lambda *_: False,
        _hung_disk("test_commit_that_a_node_with_an_overdue_sync_reports_restarts_the_wait"),
    ),
    Mutation(
        40,
        "a node with an overdue sync is stopped before the loss is proven",
        "domain.recovery.fencing.nodes_to_fence",
        lambda context, candidate, found: nodes_to_fence(
            context, candidate, replace(found, proven=found.permits_fencing)
        ),
        _hung_disk("test_timed_fencing_continues_while_the_survivor_is_slow_to_exit"),
    ),
    Mutation(
        43,
        "an overdue sync alone removes a node's traffic",
        "domain.quorum.traffic.seems_hung",
        lambda context, _view, record, is_selected: is_sync_stuck(context, record),
        _hung_disk("test_node_with_an_overdue_sync_that_takes_part_keeps_its_place_and_its_clients", of_primary=False),
    ),
    Mutation(
        43,
        "a hung backup keeps its traffic until its poll times out",
        "domain.quorum.traffic.seems_hung",
        lambda *_, **__: False,
        _traffic("test_hung_node_loses_only_its_traffic_until_it_responds", of_primary=False),
    ),
    Mutation(
        43,
        "the wait for a hung primary starts again after the election",
        "domain.quorum.traffic.MISSED_AFTER_ELECTION",
        timedelta(seconds=6),
        _traffic("test_hung_node_loses_only_its_traffic_until_it_responds", of_primary=True),
    ),
    Mutation(
        43,
        "a busy backup loses its traffic",
        "domain.quorum.traffic.MISSED_AFTER",
        timedelta(seconds=5),
        _traffic("test_backup_that_pauses_briefly_keeps_its_traffic"),
    ),
    Mutation(
        43,
        "a node loses its traffic although the primary hears it",
        "domain.quorum.traffic.is_missed",
        lambda view, _record: view.primary is not None,
        _traffic("test_slow_responses_remove_no_traffic", slow="backup"),
    ),
    Mutation(
        43,
        "nodes lose their traffic although no primary responds",
        "domain.quorum.traffic.is_missed",
        lambda view, record: view.primary is None or is_missed(view, record),
        _traffic("test_slow_responses_remove_no_traffic", slow="all"),
    ),
    Mutation(
        43,
        "a node loses its traffic although it responds",
        "domain.quorum.traffic.seems_hung",
        lambda _context, view, record, is_selected: is_missed(view, record),
        _traffic("test_node_that_only_the_primary_misses_keeps_its_traffic"),
    ),
    Mutation(
        43,
        "a hung node gets its traffic back without a response",
        "domain.quorum.traffic.seems_hung",
        lambda context, view, record, is_selected: seems_hung(context, view, record, is_selected=True),
        _traffic("test_hung_node_stays_without_traffic_when_the_operator_is_cut_off"),
    ),
    Mutation(
        43,
        "no reconcile is due when the evidence is sufficient",
        "domain.quorum.traffic.seconds_until_hung",
        lambda _context: None,
        _traffic("test_reconcile_that_the_operator_schedules_removes_the_traffic"),
    ),
)


def test_every_mutation_target_is_a_public_name() -> None:
    assert [mutation.target for mutation in MUTATIONS if re.search(r"\._[a-z]", mutation.target)] == []


def test_every_mutation_names_an_existing_target_and_test() -> None:
    for mutation in MUTATIONS:
        resolve_name(f"{PACKAGE}.{mutation.target}")
        if isinstance(test := mutation.caught_by, UnitTest):
            signature(test.function).bind_partial(**test.parameters)


def test_every_rule_has_a_mutation() -> None:
    assert {mutation.rule for mutation in MUTATIONS} == RULES


def test_every_decision_rule_has_an_invariant_or_a_listed_exception() -> None:
    """Some rules have no invariant that runs in every history.

    The Kubernetes model checks rule 3 when a candidate starts. Rules 19 to 21 do not apply to decisions. Rule 23 needs
    failing nodes, and rules 24 to 27 need long ledgers. Rules 28, 29 and 32 have their own histories, with faulty
    endpoints, zones and foreign nodes. Rules 33 to 36, 41 and 42 need an archive, and rule 37 needs a drill. The
    histories with hangs check rules 38 to 40 and 43.
    """
    assert rules_checked() | {3, 19, 20, 21, 23, 24, 25, 26, 27, 28, 29, *range(32, 44)} == RULES


def test_no_effect_deletes_a_volume() -> None:
    """Rule 16: the operator has no effect that deletes a PVC."""
    destroying = {kind.__name__ for kind in get_args(effects.Effect) if kind.__name__.startswith(("Delete", "Remove"))}
    assert destroying == {
        "DeletePod",
        "DeleteConfigMap",
        "DeleteRetiredNode",
        "RemoveFinalizer",
        "RemoveRecoveryBudget",
    }


@pytest.mark.parametrize("mutation", MUTATIONS, ids=str)
async def test_a_broken_rule_is_caught(mutation: Mutation, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    (tmp_path / "as it is").mkdir()
    (tmp_path / "broken").mkdir()
    if isinstance(mutation.caught_by, UnitTest):
        await mutation.show(tmp_path / "as it is")
    else:
        assert mutation.caught_by in scenarios.ALL, "test_scenarios.py shows that it ends well as it is"
    mutation.apply(monkeypatch)
    with pytest.raises((AssertionError, NOT_RAISED)):
        await mutation.show(tmp_path / "broken")
