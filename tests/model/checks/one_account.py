"""Checks that `status`, `check` and `recovery plan` all say so whenever a condition needs an administrator."""

from datetime import datetime

from ccf_operator.api.required_action import Actor
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import Condition, NetworkStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.reported import with_reported
from ccf_operator.cli.views import recovery_plan
from ccf_operator.cli.views.screen import screen
from ccf_operator.cli.views.unattended import Answer, judge_unattended
from ccf_operator.domain.presentation.leading_cause import awaits_space, is_only_obstructed
from ccf_operator.model.identity import shorten
from model.kubernetes_model import Violation

_ALERTING = {
    "Stalled": "True",
    "Recoverable": "False",
    "LedgersIntact": "False",
    "VolumeFilling": "True",
    "JoinProtected": "False",
    "ServicesReady": "False",
    "OperatorMemberUsable": "False",
}
"""The value of each condition that needs an administrator. It repeats no table of the product."""
_PASSES_AUTOMATICALLY = ("NotOpenYet", "LedgerUnchecked", "NotActiveYet")

_checked: set[object] = set()
"""Rendering is slow, so each combination of reasons is checked once in a process."""


def assert_screens_agree(spec: CCFNetworkSpec, status: NetworkStatus, uid: str, now: datetime) -> None:
    required = status.required_action
    is_asked = required is not None and required.actor is Actor.PERSON
    alerting = [one for one in status.conditions if _needs_administrator(one)]
    losses = status.attempt.possible_loss if status.attempt is not None else []
    key = (
        status.phase,
        status.reason,
        required and required.kind,
        bool(losses),
        *((c.type, c.reason) for c in alerting),
    )
    if not (is_asked or alerting) or key in _checked:
        return
    network = Network("bank", "default", uid, spec.model_dump(mode="json", by_alias=True, exclude_none=True), status)
    screens = {
        "status": _words(screen(network, {}, now, verbose=False)),
        "recovery plan": _words(recovery_plan.render(network, recovery_plan.plan(network), now)),
    }
    for name, text in screens.items():
        is_addressed = "For an administrator:" in text or "For the members:" in text
        if "action is required" in text or (is_asked and "For an administrator:" not in text):
            raise Violation(f"{name} does not ask for an administrator: {text}")
        for one in alerting:
            is_shown = _joined(shorten(one.message.partition("\n")[0])) in _joined(text)
            if not (
                is_shown
                or _is_about_the_original(one, status)
                or (is_addressed and _is_covered_by_next_step(one, status))
            ):
                raise Violation(f"{name} omits {one.type}={one.reason}: {text}")
    problems = [one for one in with_reported([], spec, status, is_disposable=False) if one.result is not Result.PASS]
    for one in alerting:
        message = status.message if one.type == "Stalled" else one.message or one.reason
        if not any(found.message == message for found in problems):
            raise Violation(f"check omits {one.type}={one.reason}")
    if any("kubectl ccf status" in (one.fix or "") for one in problems):
        raise Violation("check refers to status")
    if judge_unattended(network, {}, None).answer is Answer.YES:
        raise Violation("status says that no administrator is needed")
    if not (is_only_obstructed(status) or awaits_space(status)):
        for loss in losses:
            if _joined(shorten(loss)) not in _joined(screens["status"]):
                raise Violation(f"status omits a possible loss: {loss}")
    _checked.add(key)


def _needs_administrator(condition: Condition) -> bool:
    if condition.reason == "ArchiveUnreachable" and condition.type == "Recoverable":
        return True
    return _ALERTING.get(condition.type) == condition.status and condition.reason not in _PASSES_AUTOMATICALLY


def _is_covered_by_next_step(condition: Condition, status: NetworkStatus) -> bool:
    """Return whether the screen may leave a condition to the status message, which has the same cause."""
    if condition.type == "Stalled" or condition.reason == status.reason:
        return True
    if condition.type == "Recoverable":
        return status.reason == "VolumesTaken"
    return condition.type == "VolumeFilling" and any(one.missing_bytes for one in status.obstacles)


def _is_about_the_original(condition: Condition, status: NetworkStatus) -> bool:
    """Return whether a copy of a network lacks the volumes of the original's nodes, as every copy does."""
    is_copy = status.is_superseded or (status.attempt is not None and status.recovers_copies)
    return is_copy and condition.reason == "VolumesMissing" and status.deletion is None


def _words(renderable) -> str:
    out = plain(10_000)
    with out.capture() as captured:
        out.print(renderable, crop=False)
    return " ".join(captured.get().split())


def _joined(text: str) -> str:
    return "".join(text.split())
