"""The messages for an outdated status, and for volumes that the status does not know."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ccf_operator.api.decision import Action
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.restore_status import OrphanedVolumes
from ccf_operator.domain.adoption.orphaned_volumes import service_without_volumes
from ccf_operator.domain.adoption.volume_scan import pods_possibly_running
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import FINAL_PHASES, PodView, scanner_name
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    commands_for,
    for_decision,
    for_person,
    optional,
)
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.status_repair.rebuild_status import runs_without_status
from ccf_operator.domain.status_repair.stale_status import describe_evidence
from ccf_operator.model import names
from ccf_operator.model.command_lines import kubectl_command
from ccf_operator.model.plurals import counted


def status_outdated(context: ReadOnlyContext) -> Message:
    outdated, found = context.status.outdated, context.status.orphaned_volumes
    what = describe_evidence(outdated.evidence) if outdated is not None else ""
    shown = f". {describe_volumes(found)}" if found is not None else ""
    put_back = Step(
        "if you have a newer copy of the status, put it back, and the network goes on from it",
        commands_for(context).kubectl("replace", "--subresource=status", "-f", "FILE"),
    )
    otherwise = _about_orphaned_volumes(context, found) if found is not None else _about_running_pods(context)
    otherwise = otherwise or optional(Step(""))
    advice = for_person(ActionKind.RESTORE_STATUS, put_back, *otherwise.steps)
    if otherwise.required is not None and otherwise.required.kind is ActionKind.DECIDE:
        advice = replace(advice, required=otherwise.required)
    message = Message(f"the status is older than what was found, so that nothing is decided from it: {what}{shown}")
    return message.with_advice(advice)


def _about_running_pods(context: ReadOnlyContext) -> Message:
    if running := pods_possibly_running(context.observation):
        return _end_what_runs(context, running)
    return optional(Step("Else correct what was found, if it is wrong; the operator checks again by itself"))


def volumes_found(context: ReadOnlyContext) -> Message:
    found = context.status.orphaned_volumes
    assert found is not None
    shown = describe_volumes(found)
    what = (
        "volumes of an earlier network of this name exist; no new service is started over ledgers that may hold "
        "committed transactions"
    )
    if names.restored_volume(context.name, context.uid) in {volume.name for volume in found.volumes}:
        what = (
            "the backup is on a volume. By adopting it you vouch that its service runs nowhere else: of other "
            "clusters, and of namespaces that it does not watch, the operator knows nothing"
        )
    if (lost := service_without_volumes(context)) is not None:
        what = (
            f"ConfigMap {names.identity_config_map(context.name)} tells clients of service {lost[:8]}, of which "
            "neither the status nor a volume is left; no new service is started in its place"
        )
    if runs_without_status(context):
        what = (
            "the status of this network is gone while nodes of it run. They are left alone, and it is rebuilt from "
            "them once they show one service that is open on a quorum, and no other"
        )
    return Message(f"{what}. {shown}").with_advice(_about_orphaned_volumes(context, found))


def describe_volumes(found: OrphanedVolumes) -> str:
    """What each of the volumes shows, as the message of the status has it."""
    return "; ".join(f"{volume.name}: {volume.shows}" for volume in found.volumes) or "none of them is there any more"


def _end_what_runs(context: ReadOnlyContext, running: list[str]) -> Message:
    unreported = [name for name in running if _is_never_reported(context.observation.pods, name)]
    reported = [name for name in running if name not in unreported]
    delete = commands_for(context).delete_pods(reported) if reported else None
    ends = [f"end what may still run of it: {delete}"] if reported else []
    end = " ; ".join([*ends, *(_let_go_by_hand(context, name) for name in unreported)])
    if runs_without_status(context) or context.status.outdated is not None:
        end = (
            "wait, or have the members open the service if it is not: the status is rebuilt from nodes that serve; "
            f"else {end}"
        )
    return for_person(ActionKind.END_NODES, Step(f"{end} ; then the volumes are read"), targets=running, command=delete)


def _is_never_reported(pods: Mapping[str, PodView], name: str) -> bool:
    """Whether a pod of no record is being deleted, and its kubelet has given it up without a word of its containers."""
    pod = pods[name]
    return pod.deleting and pod.phase in FINAL_PHASES and not pod.ccf.running and pod.ccf.terminated is None


def _let_go_by_hand(context: ReadOnlyContext, name: str) -> str:
    where = context.observation.pods[name].machine or "its machine"
    patch = '[{"op":"remove","path":"/metadata/finalizers"}]'
    release = commands_for(context).kubectl("patch", "pod", name, "--type", "json", "-p", patch)
    return (
        f"{name} is over, and whether it ever ran is not reported: look on {where} (crictl ps --name ccf). Only where "
        f"nothing of it runs: {release}"
    )


def _keeps_from_reading(context: ReadOnlyContext, found: OrphanedVolumes) -> list[Obstacle]:
    """What is in the way of the pods that read these volumes."""
    unread = [volume for volume in found.volumes if volume.being_read]
    readers = {scanner_name(context.observation, volume.uid) for volume in unread}
    return obstacles_of(context.status.obstacles, readers | {volume.name for volume in unread})


def _about_orphaned_volumes(context: ReadOnlyContext, found: OrphanedVolumes) -> Message | None:
    """What to do about orphaned volumes: a decision has to wait until they have been read."""
    if running := pods_possibly_running(context.observation):
        return _end_what_runs(context, running)
    about_volumes = obstacles_of(context.status.obstacles, {volume.name for volume in found.volumes})
    if newer := [one for one in about_volumes if one.reason == ObstacleReason.NEWER_FORMAT]:
        return advise_on_obstacles(newer, context.namespace)
    if found.token is None:
        if _keeps_from_reading(context, found):
            return None  # the advice about that is the next step
        read = sum(not volume.being_read for volume in found.volumes)
        many = counted(len(found.volumes), "volume")
        return optional(
            Step(f"wait until all is read ({read} of {many} so far); the commands to decide by are told here then")
        )
    commands = commands_for(context)
    ignore = commands.decide(Action.IGNORE, found.token)
    if service_without_volumes(context) is not None:
        put_back = Step(
            f"put back a copy of the status, or the claims of volumes that were kept ({kubectl_command('get', 'pv')}), "
            "and those are read"
        )
        return for_decision(
            Action.IGNORE, put_back, Step("To give that service up for ever and start a new one", ignore)
        )
    leave = Step("To leave them alone for ever and start a new service", ignore)
    if context.status.outdated is not None:
        leave = Step("To leave those alone for ever that are not on record", ignore)
    if found.to_choose_from:
        choices = [
            Step(f"To have the one on {volume} recovered", commands.decide(Action.ADOPT, found.token, volume=volume))
            for volume in found.to_choose_from
        ]
        find_out = Step("Several services may be meant; find out which of them clients have used last")
        return for_decision(Action.ADOPT, find_out, *choices, leave)
    if any(volume.service is not None for volume in found.volumes):
        adopt = Step("To have that network recovered from them", commands.decide(Action.ADOPT, found.token))
        return for_decision(Action.ADOPT, adopt, leave)
    return for_decision(Action.IGNORE, leave)
