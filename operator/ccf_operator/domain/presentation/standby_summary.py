"""Builds the messages of a standby. They contain no moving TxID, so that the status of a standby rarely changes."""

from collections.abc import Iterator

from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.site_status import SiteStatus
from ccf_operator.api.status import StandbyColumns
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.pods import may_follow
from ccf_operator.domain.archive.standby import (
    describe_handover,
    describe_silence,
    followers,
    host_problem,
    is_archive_damaged,
    promotion_pod,
    silent_since,
    standby_failure,
    working_reports,
)
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Message, Step, decision_step, for_person
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.store_advice import repair_archive
from ccf_operator.domain.presentation.takeover_summary import RESTORE_AGAIN, advise_failover, has_no_other_site


def describe_standby(context: ReadOnlyContext, reason: Reason) -> Message:
    """Describe a standby, or its promotion until the recovery begins."""
    site = context.status.archive
    assert site is not None
    if not may_follow(context):
        step = Step("Create a CCFArchive with this site's name, and with the destination of the active site.")
        message = Message("A standby needs a CCFArchive with spec.site.").with_details(*_ignored_settings(context))
        return message.with_advice(for_person(ActionKind.FIX_INPUTS, step))
    if site.promotion is not None and site.promotion.aborted_by is not None:
        message = Message("The failover is being aborted. The operator checks whether its claim reached the archive.")
        advice = for_person(ActionKind.FIX_INPUTS, repair_archive(context, site.promotion.failure))
        return message.with_details(site.promotion.problem).with_advice(advice if site.promotion.problem else None)
    if site.promotion is not None and site.promotion.problem is not None:
        steps = [repair_archive(context, site.promotion.failure)]
        if site.abort_token is not None:
            steps.append(decision_step(context, "To cancel the failover, run:", Action.ABORT, site.abort_token))
        message = Message("This site cannot take over, because its claim failed.").with_details(site.promotion.problem)
        return message.with_advice(for_person(ActionKind.FIX_INPUTS, *steps))
    if reason is Reason.NOT_FOLLOWING and (since := silent_since(context)) is not None:
        step = Step(
            f"Check the CCFNetwork and the CCFArchive at site {site.active_site}. If its archive has moved, set the "
            "same destination here. A missing heartbeat does not prove that the site is fenced."
        )
        return Message(describe_silence(site.active_site, since)).with_advice(for_person(ActionKind.FIX_INPUTS, step))
    may_fail_over = site.token is not None and has_no_other_site(site) and not _is_login_refused(context)
    if reason is Reason.NOT_FOLLOWING and may_fail_over:
        message = Message("This network waits to take the archive over.").with_details(next(_problems(context), None))
        return message.with_advice(advise_failover(context, "To recover the service here, run:", RESTORE_AGAIN))
    return _describe_followers(context, site, reason)


def _describe_followers(context: ReadOnlyContext, site: SiteStatus, reason: Reason) -> Message:
    if reason is Reason.PROMOTING:
        work = f"waiting for the volumes to reach {site.tx_id}" if site.tx_id else "claiming the archive"
        text = f"This site is taking over. The operator is {work}."
    elif reason is Reason.FOLLOWING:
        count = len(working_reports(context))
        text = f"This standby follows site {site.active_site} on {count} of {context.spec.nodes} volumes."
    elif site.active_site is None:
        text = "The standby has not found the archive. Both sites must use the same destination and prefix."
    else:
        text = f"No volume has caught up with the archive of site {site.active_site}."
    message = Message(text).with_details(next(_problems(context), None), *_ignored_settings(context))
    message = _add_lost_volumes(context, message)
    if reason is not Reason.FOLLOWING and _is_login_refused(context):
        return message.with_advice(for_person(ActionKind.FIX_INPUTS, repair_archive(context, Failure.ACCESS_DENIED)))
    if is_archive_damaged(context):
        step = Step(
            "Correct the destination, restore the archive's objects, or wait for the active site to repair them. If "
            "that site is lost too, keep the PVCs. The runbook shows how to recover from a standby's volumes."
        )
        return message.with_advice(for_person(ActionKind.FIX_INPUTS, step))
    failures = [standby_failure(context, follower) for follower in followers(context).values()]
    if reason is Reason.PROMOTING and failures and all(failures):
        step = Step("Resolve this problem. If the volumes are full, increase spec.storage.size. The operator retries.")
        return message.with_details("No follower can finish.").with_advice(for_person(ActionKind.FIX_INPUTS, step))
    command = commands_for(context).kubectl("describe", "ccfarchives")
    step = Step("Resolve this problem. The operator retries automatically. To check the destination, run:", command)
    return message.with_advice(for_person(ActionKind.FIX_INPUTS, step) if reason is Reason.NOT_FOLLOWING else None)


def _is_login_refused(context: ReadOnlyContext) -> bool:
    """Return whether the object storage denies a follower access."""
    return any(follower.store_failure is Failure.ACCESS_DENIED for follower in followers(context).values())


def standby_columns(context: ReadOnlyContext) -> StandbyColumns | None:
    """Return `status.standby`. No volume counts while the standby is neither Ready nor taking over."""
    status = context.status
    if status.archive is None or not status.is_standby or context.observation.deleting:
        return None
    is_ready = any(condition.type == "Ready" and condition.status == "True" for condition in status.conditions)
    usable = len(working_reports(context)) if is_ready or status.promotion is not None else 0
    return StandbyColumns(ready=f"{usable}/{context.spec.nodes}", phase=status.archive.role.value)


def awaiting_takeover(context: ReadOnlyContext) -> Message:
    """Describe a standby whose archive was handed over to another site, which has not claimed it."""
    assert context.status.archive is not None
    to_site = context.status.archive.active_site or ""
    step = Step(
        f"If this lasts, check the status at site {to_site}. If that site does not exist or is fenced, run the "
        "service here:",
        offers.failover(context, to_site),
    )
    return Message(describe_handover(to_site), (step,))


def _add_lost_volumes(context: ReadOnlyContext, message: Message) -> Message:
    """Report the volumes without a Kubernetes node. While the archive has a problem, they may hold the best copy."""
    pods = followers(context)
    lost = {volume: why for volume, follower in pods.items() if (why := host_problem(context, follower))}
    message = message.with_details(*lost.values())
    is_finishing = context.status.promotion is not None and bool(working_reports(context))
    if not lost or is_finishing or any(follower.latest and follower.latest.error for follower in pods.values()):
        return message
    step = Step(
        "Make the Kubernetes nodes of these volumes available again. If they are permanently lost with their disks, "
        "delete their Node objects and then the PVCs. The operator copies the archive to new volumes:",
        offers.delete_claims(context, lost),
    )
    return message.with_advice(for_person(ActionKind.FIX_INPUTS, step, targets=lost))


def _ignored_settings(context: ReadOnlyContext) -> Iterator[str]:
    if context.status.promotion is not None:
        return
    if not context.spec.standby:
        yield "Removing spec.standby does not promote a standby. Use a failover or a switchover."
    if context.spec.restore is not None:
        yield "A standby ignores spec.restore. To restore instead, recreate the network without spec.standby."


def _problems(context: ReadOnlyContext) -> Iterator[str]:
    for one in filter(None, (promotion_pod(context), *followers(context).values())):
        if (why := standby_failure(context, one)) is not None:
            yield f"Pod {one.wanted.name}: {why}" if one.latest is not None else why
        elif (pod := one.pod) and (why := pod.unschedulable or pod.scanner.waiting_message):
            yield f"Pod {pod.name}: {why}"
