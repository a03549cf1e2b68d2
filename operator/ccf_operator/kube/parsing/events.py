"""Parses Events, and recognizes the messages of kubelets and storage drivers that change a decision."""

import re
from collections.abc import Mapping
from typing import Any

from ccf_operator.domain.observation import (
    EventView,
)
from ccf_operator.kube.parsing.fields import moment, text

_BACKOFF = "due to backoff condition"
"""How the GCE PD driver refuses a retry that comes too early. It repeats only the code of its last error."""

_ATTACH_LIMIT = re.compile(
    rf"code = ResourceExhausted(?!.*((?<![a-z])rate|quota|throttl|Error 429|too many requests|{_BACKOFF}))"
    r"|AttachmentLimitExceeded|maximum_persistent_disks"
    r"|maximum (allowed )?number of (data disks|disk devices)|disks count should be less than"
    r"|in current disk list\(len: [1-9]\d*\) nor in diskMap|could not find enough disk luns",
    re.IGNORECASE,
)
"""How storage drivers report that a host can attach no more volumes. CSI specifies the first form, which some drivers
also use for the rate limits of their cloud. The others are those of AWS, Google Cloud, Azure and OpenStack. The Azure
Disk driver drops a disk that exceeds the limit from its own request, and then reports that it cannot find that disk."""

_NOT_YET_AUTHORIZED = (
    "no relationship found between node",
    "failed to sync configmap cache",
    "failed to sync secret cache",
)
"""Errors that a kubelet reports if it learns about a pod before the API server's node authorizer does. In Kubernetes
1.34, the kubelet retries after 12 s and succeeds. For a ConfigMap or Secret, it reports only that its cache has not
synced."""


def event_view(raw: Mapping[str, Any]) -> EventView | None:
    """Return the view of an `events.k8s.io/v1` Event, or None if it has no timestamp.

    Kubelets and controllers write the older Event format, whose times appear here as deprecated fields. The scheduler
    writes series.
    """
    created = moment((raw.get("metadata") or {}).get("creationTimestamp"))
    first = moment(raw.get("deprecatedFirstTimestamp")) or moment(raw.get("eventTime")) or created
    last = moment((raw.get("series") or {}).get("lastObservedTime")) or moment(raw.get("deprecatedLastTimestamp"))
    if first is None:
        return None
    message = text(raw, "note").removeprefix("(combined from similar events): ")
    return EventView(
        reason=text(raw, "reason"),
        message=message,
        first_at=first,
        last_at=max(first, last or first),
        awaits_authorizer=any(words in message for words in _NOT_YET_AUTHORIZED),
        at_attach_limit=_ATTACH_LIMIT.search(message) is not None,
        hides_cause=_BACKOFF in message,
    )
