from typing import Any

import pytest

from ccf_operator.domain.observation import ClaimView, PendingResize
from ccf_operator.kube.parsing.events import event_view
from ccf_operator.kube.parsing.storage import claim_view
from support.domain.given import START

DISK_ERROR = {"type": "ControllerResizeError", "message": "timeout"}
RESIZE_PENDING = {"type": "FileSystemResizePending"}


def claim(**status: Any) -> ClaimView:
    return claim_view({"metadata": {"name": "v", "uid": "u"}, "status": {"phase": "Bound", **status}})


def test_pending_file_system_resize_has_its_message_and_time() -> None:
    pending = {"type": "FileSystemResizePending", "message": "Waiting", "lastTransitionTime": START.isoformat()}
    assert claim(conditions=[{**pending, "status": "True"}]).pending_resize == PendingResize("Waiting", START)
    assert claim(conditions=[{**pending, "status": "False"}]).pending_resize is None
    assert claim(conditions=[{"type": "Resizing", "status": "True"}]).pending_resize is None


@pytest.mark.parametrize(
    ("conditions", "state", "problem"),
    [
        ([{"type": "ControllerResizeError", "message": "no quota"}], "ControllerResizeInfeasible", "no quota"),
        ([{"type": "NodeResizeError"}], "NodeResizeInProgress", "NodeResizeError"),
        ([], "ControllerResizeInfeasible", "ControllerResizeInfeasible"),
        ([], "NodeResizeFailed", "NodeResizeFailed"),
        ([{"type": "Resizing"}], "ControllerResizeInProgress", None),
        ([DISK_ERROR, RESIZE_PENDING], "NodeResizePending", None),
        ([DISK_ERROR, RESIZE_PENDING], "NodeResizeInProgress", None),
        ([DISK_ERROR, RESIZE_PENDING], "", None),
        ([RESIZE_PENDING, DISK_ERROR], "ControllerResizeInProgress", "timeout"),
        ([DISK_ERROR, RESIZE_PENDING, {"type": "NodeResizeError", "message": "busy"}], "NodeResizeInProgress", "busy"),
    ],
)
def test_expansion_problem_comes_from_a_condition_or_the_resource_status(
    conditions: list[dict[str, str]], state: str, problem: str | None
) -> None:
    assert claim(conditions=conditions, allocatedResourceStatuses={"storage": state}).expansion_problem == problem


@pytest.mark.parametrize(
    ("message", "is_limit"),
    [
        ("rpc error: code = ResourceExhausted desc = Attachment limit exceeded for volume: operation error EC2", True),
        ("rpc error: code = Internal desc = AttachmentLimitExceeded: You may attach up to 27 devices", True),
        ("Exceeded limit 'maximum_persistent_disks' on resource", True),
        ("Maximum hyperdisk-balanced disks count should be less than or equal to [16]", True),
        ("The maximum number of data disks allowed to be attached to a VM of this size is 4.", True),
        ("The maximum allowed number of disk devices (16) to attach to a single instance has been exceeded.", True),
        ("rpc error: code = ResourceExhausted desc = Rate Limit Exceeded", False),
        ("could not find disk(pv) in current disk list(len: 8) nor in diskMap(map[])", True),
        ("could not find disk(pv) in current disk list(len: 0) nor in diskMap(map[])", False),
        ("could not find enough disk luns(current: 0) for diskMap(map[], len=1)", True),
        ("rpc error: code = ResourceExhausted desc = operation failed (RESOURCE_OPERATION_RATE_EXCEEDED)", False),
        ("rpc error: code = ResourceExhausted desc = Failed to Attach: googleapi: Error 429", False),
        ('code = ResourceExhausted desc = ControllerPublish not permitted on node "a" due to backoff condition', False),
        ('Multi-Attach error for volume "pv" Volume is already exclusively attached to one node', False),
    ],
)
def test_attach_limit_is_recognized_in_the_messages_of_storage_drivers(message: str, is_limit: bool) -> None:
    view = event_view({"eventTime": START.isoformat(), "reason": "FailedAttachVolume", "note": message})
    assert view is not None
    assert view.at_attach_limit is is_limit
