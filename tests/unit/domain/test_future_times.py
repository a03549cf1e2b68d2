"""Every stored timestamp has a role, which decides how a time in the future is corrected."""

from datetime import datetime
from typing import get_args, get_origin

from pydantic import BaseModel

from ccf_operator.api.archive import CCFArchiveStatus
from ccf_operator.api.attempt_status import Candidate, Timeline
from ccf_operator.api.backup import CCFBackupStatus
from ccf_operator.api.backup_schedule import CCFBackupScheduleStatus
from ccf_operator.api.decision_status import CCFRecoveryDecisionStatus
from ccf_operator.api.node_status import Command
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.clock.future_times import without_future_times
from ccf_operator.domain.clock.time_fields import TIME_FIELDS
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.nodes.termination import is_watched_throughout
from ccf_operator.domain.steps.clock import correct_times
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import Platform, order
from support.domain.given import at, attempt, context, inputs, status, volume

STORED = (
    NetworkStatus,
    CCFArchiveStatus,
    CCFBackupStatus,
    CCFBackupScheduleStatus,
    CCFRecoveryDecisionStatus,
    VolumeAnnotation,
)


def time_fields(annotation, field=""):
    if annotation is datetime:
        return {field}
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        parts = [(info.annotation, f"{annotation.__name__}.{name}") for name, info in annotation.model_fields.items()]
    else:
        parts = [(argument, field) for argument in get_args(annotation)]
    found = set().union(*(time_fields(*part) for part in parts))
    assert not (found and get_origin(annotation) in (set, tuple)), (
        f"{field}: only lists, dicts and models are corrected"
    )
    return found


def test_every_stored_timestamp_has_a_role():
    whole_models = {"AttemptSummary.start", "AttemptSummary.timeline"}
    assert set(TIME_FIELDS) == whole_models.union(*map(time_fields, STORED)), "update domain/clock/time_fields.py"


def test_restarted_times_keep_their_order_and_equality():
    before = Timeline(suspected_at=at(-9), proven_at=at(2), fenced_at=at(900), recovered_at=at(900), chosen_at=at(901))
    after = without_future_times(before, at(0))
    assert after.suspected_at == at(-9)
    assert at(-1) < after.proven_at < after.fenced_at == after.recovered_at < after.chosen_at < at(0)
    assert before.chosen_at == at(901)


def test_full_scrub_from_the_future_does_not_count():
    check = LedgerCheck(at=at(900), whole_at=at(900), generation=0, damage="cut short")
    after = without_future_times(check, at(0))
    assert (after.whole_at, after.damage) == (None, "cut short")
    assert without_future_times(check, at(880)) is check


def corrected(stored):
    draft = Draft.of(context(stored).observation)
    correct_times(draft)
    return draft.status


def with_future_joiner():
    of = context(status())
    record = new_node(of, volume("v-a"), Command.JOIN, of.spec)
    record.join_address, record.service_certificate = "a:8080", "PEM"
    record.planned_at, record.move_deadline = at(9000), at(9060)
    of.status.nodes.append(record)
    return of


def test_joiner_gets_its_time_again_and_keeps_its_manifests():
    of = with_future_joiner()
    after = corrected(of.status)
    [record] = after.nodes
    assert round((record.move_deadline - of.now).total_seconds()) == 60

    def manifests(stored):
        network = NetworkRef(of.name, of.namespace, of.uid)
        return node_objects(order(Platform("operator:1"), network, of.spec, stored, inputs(), record.name))

    assert manifests(after) == manifests(of.status)


def test_node_from_the_future_may_have_started_before_the_watch():
    [record] = corrected(with_future_joiner().status).nodes
    assert not is_watched_throughout(record, at(-10))


def test_retry_of_a_candidate_is_no_later_than_its_delay():
    of = context(status(attempt=attempt()))
    of.status.attempt.candidates = [Candidate(volume="v-a", claim_uid="a", lineage=[0], tries=2, retry_at=at(9000))]
    assert (corrected(of.status).attempt.candidates[0].retry_at - of.now).total_seconds() == 30
