"""This module translates a CCFNetwork's status between the form of the models and the stored form.

Members upgrade their plugins when they choose, and scripts read the fields of the release that they were written for.
The stored status therefore has a deprecated copy of each field that was renamed, and no value that a released plugin
rejects. This is the only module that knows the old names. Its functions work on JSON, never change their argument,
and share the parts that they do not change.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from copy import deepcopy
from functools import partial
from typing import Any

from ccf_operator.api.attempt_status import AttemptPhase, CandidateResult, CandidateStage, Opening
from ccf_operator.api.node_status import StopReason

Json = dict[str, Any]
Path = tuple[str, ...]
"""Field names from the top of the status. A list on the way stands for each of its items."""
Names = Mapping[str, str]
"""Current field names, by their old names."""

_RENAMED: Mapping[Path, Names] = {
    (): {"found": "orphanedVolumes", "disowned": "ignored"},
    ("quorum", "evidence"): {"seen": "observation"},
    ("nodes",): {"fit": "serving", "strandedSince": "rolledBackSince"},
    ("attempt",): {"unsettled": "baseAttempt", "membersOf": "nodeVolumes"},
    ("attempt", "evidence"): {"seen": "observation"},
    ("adopted",): {"membersOf": "nodeVolumes"},
}
"""Names that a release wrote. They are read and written."""

_NEVER_RELEASED: Mapping[Path, Names] = {
    ("nodes",): {"lives": "aliveEvidence", "madeOf": "specDigest"},
    ("attempt", "candidates"): {"madeOf": "specDigest"},
    ("priorNetworks",): {"membersOf": "nodeVolumes"},
    ("joinFailures",): {"madeOf": "specDigest"},
    ("adopted",): {"mayBeMissing": "possibleLoss"},
}
"""Names that only builds between releases wrote. They are read, and not written."""

_PRIOR_NETWORKS = {"unsettled": Opening.POSSIBLE.value, "doubted": Opening.DOUBTFUL.value}
"""The fields that `priorNetworks` replaces, with the `opening` of the item that each one holds."""

_STRANDED = "Stranded"
"""The old name of the stop reason RolledBack."""

_ONLY_WITH_CURRENT_NAMES = ("images", "unexpectedAnswers")
"""Lists that the operator always writes, and that no operator with the old names knew.

In a status that has one of them, an old field is only a copy. It must not bring back a field that was removed.
"""

_OF_A_DRILL = ("service", "volumes", "nodes", "attempt", "adopted", "configuration", "highWaterMark", "counters")
"""The fields that a restore drill stores in `restoreDrill.state`. Version 0.3.0 would continue the recovery."""


def to_stored(status: Json) -> Json:
    """Return what the operator stores for a serialised status. `from_stored` reverses it."""
    if "restoreDrill" in status:
        state = json.dumps({name: status[name] for name in _OF_A_DRILL if name in status})
        status = _without(status, *_OF_A_DRILL)
        status["restoreDrill"] = {**status["restoreDrill"], "state": state}
    return _update(_add_placeholders(with_deprecated_fields(status)), ("attempt",), _hide_surpassed)


def from_stored(stored: Json) -> Json:
    """Return a status that any release stored, with current names and values only."""
    read_old = not any(name in stored for name in _ONLY_WITH_CURRENT_NAMES)
    status = _read_prior_networks(stored, read_old)
    status = _update(status, ("attempt",), partial(_read_approved_loss, read_old=read_old))
    for path, names in (*_RENAMED.items(), *_NEVER_RELEASED.items()):
        status = _update(status, path, partial(_read_names, names=names, read_old=read_old))
    return _read_drill(with_actual_candidates(_update(status, ("nodes",), _read_stop_reason)))


def _read_drill(status: Json) -> Json:
    try:
        drill = dict(status["restoreDrill"])
        return {**status, **json.loads(drill.pop("state")), "restoreDrill": drill}
    except (KeyError, TypeError, ValueError):  # An unreadable state counts as a lost status.
        return status


def needs_rewrite(stored: Json) -> bool:
    """Return whether the deprecated fields of a stored status are missing or out of date, as after an upgrade."""
    return to_stored(from_stored(stored)) != stored


def with_deprecated_fields(status: Json) -> Json:
    """Return a serialised status with a deprecated copy of each renamed field that it has."""
    for path, names in _RENAMED.items():
        status = _update(status, path, partial(_copy_names, names=names))
    return _copy_prior_networks(_update(status, ("attempt",), _copy_approved_loss))


def with_actual_candidates(stored: Json) -> Json:
    """Return a stored status without placeholders, in which surpassed candidates have their result again."""
    return _update(_update(stored, ("attempt",), _drop_placeholders), ("attempt",), _show_surpassed)


def schema_with_deprecated_fields(status_schema: Json) -> Json:
    """Return the schema of the status with the old fields. The API server drops other fields, even on reading."""
    schema = deepcopy(status_schema)
    for table, use in ((_RENAMED, "It has the same value."), (_NEVER_RELEASED, "The operator does not write it.")):
        for path, names in table.items():
            fields = _fields_at(schema, path)
            for old, new in names.items():
                fields[old] = {**deepcopy(fields[new]), "description": f"Deprecated: use `{new}`. {use}"}
    for old, opening in _PRIOR_NETWORKS.items():
        schema["properties"][old] = _untyped(f"Deprecated: use the item of `priorNetworks` with `opening: {opening}`.")
    attempt = _fields_at(schema, ("attempt",))
    attempt["givenUp"] = {
        **deepcopy(attempt["approvedLoss"]),
        "description": "Deprecated: use `approvedLoss`. It has the same value after an administrator has chosen "
        "between two services, and is empty otherwise.",
    }
    attempt["winner"]["properties"]["approvedLoss"] = _untyped(
        "Deprecated: use `status.attempt.approvedLoss`. It has the same value."
    )
    _fields_at(schema, ("attempt", "candidates"))["placeholder"] = {
        "type": "boolean",
        "description": "Deprecated: use `status.volumes`. Marks an older volume that needs no candidate. It is listed "
        "while the attempt waits for approval, so that older plugins can pin it.",
    }
    stop = _fields_at(schema, ("nodes",))["stop"]
    stop["enum"].append(_STRANDED)
    stop["description"] += f" {_STRANDED} is the deprecated name of {StopReason.ROLLED_BACK}."
    return schema


def _update(record: Json, path: Path, change: Callable[[Json], Json]) -> Json:
    """Apply `change` to each object at `path`. A value of the wrong type is left for the models to refuse."""
    if not path:
        return change(record)
    name, rest = path[0], path[1:]
    value = record.get(name)
    if isinstance(value, dict):
        return record | {name: _update(value, rest, change)}
    if isinstance(value, list):
        return record | {name: [_update(item, rest, change) if isinstance(item, dict) else item for item in value]}
    return record


def _without(record: Json, *names: str) -> Json:
    return {name: value for name, value in record.items() if name not in names}


def _copy_names(record: Json, names: Names) -> Json:
    return record | {old: record[new] for old, new in names.items() if new in record}


def _read_names(record: Json, names: Names, read_old: bool) -> Json:
    if names.keys().isdisjoint(record):
        return record
    renamed = {new: record[old] for old, new in names.items() if read_old and old in record}
    return renamed | _without(record, *names)


def _copy_prior_networks(status: Json) -> Json:
    return status | {
        old: _without(prior, "opening", "nodeVolumes") | {"membersOf": prior.get("nodeVolumes", {})}
        for old, opening in _PRIOR_NETWORKS.items()
        for prior in status.get("priorNetworks", ())
        if prior.get("opening") == opening
    }


def _read_prior_networks(stored: Json, read_old: bool) -> Json:
    status = _without(stored, *_PRIOR_NETWORKS)
    priors = [
        {**prior, "opening": opening} if isinstance(prior, dict) else prior
        for old, opening in _PRIOR_NETWORKS.items()
        if read_old and (prior := stored.get(old))
    ]
    return {"priorNetworks": priors} | status if priors else status


def _copy_approved_loss(attempt: Json) -> Json:
    """The first release kept the loss with the winner, and in `givenUp` only after a choice between two services.

    That difference matters after a rollback: an operator that finds `givenUp` terminates the other service. The choice
    is the only approval that can follow the winner. Timestamps have one format, so they compare as text.
    """
    if "approvedLoss" not in attempt:
        return attempt
    loss, winner, approval = attempt["approvedLoss"], attempt.get("winner"), attempt.get("approval")
    if winner is None:
        return attempt | {"givenUp": []}
    is_choice = approval is not None and approval["at"] > winner["chosenAt"] and approval.get("possibleLoss") == loss
    return attempt | {"winner": winner | {"approvedLoss": loss}, "givenUp": loss if is_choice else []}


def _read_approved_loss(stored: Json, read_old: bool) -> Json:
    attempt = _update(_without(stored, "givenUp"), ("winner",), lambda winner: _without(winner, "approvedLoss"))
    winner = stored.get("winner")
    loss = stored.get("givenUp") or (winner.get("approvedLoss") if isinstance(winner, dict) else None)
    return {"approvedLoss": loss} | attempt if read_old and loss else attempt


def _read_stop_reason(node: Json) -> Json:
    return node | {"stop": StopReason.ROLLED_BACK.value} if node.get("stop") == _STRANDED else node


def _hide_surpassed(attempt: Json) -> Json:
    """The first release's plugin rejects a status with the result Surpassed, just when members have to vote.

    Such a candidate is stored without a result. Nothing is lost: once there is a winner, every other candidate in the
    stage Done has one.
    """

    def hide(candidate: Json) -> Json:
        is_surpassed = candidate.get("result") == CandidateResult.SURPASSED
        return _without(candidate, "result") if is_surpassed and _is_done(candidate) else candidate

    return _update(attempt, ("candidates",), hide) if "winner" in attempt else attempt


def _show_surpassed(attempt: Json) -> Json:
    def show(candidate: Json) -> Json:
        return {"result": CandidateResult.SURPASSED.value} | candidate if _is_done(candidate) else candidate

    return _update(attempt, ("candidates",), show) if "winner" in attempt else attempt


def _add_placeholders(status: Json) -> Json:
    """Released plugins pin only the volume of a candidate, so list the other volumes during a manual approval.

    After a rollback, the operator takes a placeholder for a new candidate, and starts it.
    """
    attempt = status.get("attempt")
    if attempt is None or attempt.get("phase") != AttemptPhase.AWAITING_APPROVAL:
        return status
    candidates = attempt.get("candidates", [])
    listed = {candidate["volume"] for candidate in candidates}
    placeholders = [
        _placeholder(volume)
        for volume in status.get("volumes", ())
        if volume.get("lineage") and volume.get("service") == attempt["baseService"] and volume["name"] not in listed
    ]
    return status | {"attempt": attempt | {"candidates": candidates + placeholders}} if placeholders else status


def _placeholder(volume: Json) -> Json:
    detail = "The volume is older, and is read only if you pin it."
    claim = {"claimUid": volume["uid"]} if "uid" in volume else {}
    return {"volume": volume["name"], "lineage": volume["lineage"], "placeholder": True, "detail": detail} | claim


def _drop_placeholders(attempt: Json) -> Json:
    if not isinstance(candidates := attempt.get("candidates"), list):
        return attempt
    return attempt | {"candidates": [it for it in candidates if not (isinstance(it, dict) and it.get("placeholder"))]}


def _is_done(candidate: Json) -> bool:
    return candidate.get("stage") == CandidateStage.DONE


def _fields_at(schema: Json, path: Path) -> Json:
    for name in path:
        schema = schema["properties"][name]
        schema = schema.get("items", schema)
    fields: Json = schema["properties"]
    return fields


def _untyped(description: str) -> Json:
    return {"description": description, "x-kubernetes-preserve-unknown-fields": True}
