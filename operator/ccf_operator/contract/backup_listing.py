"""This module defines the listing of a backup location, which `kubectl ccf backups --from` shows.

A pod prints the listing to its log, because it does not fit in a termination message. The plugin can be older or newer
than the pod's image, so unknown fields and values are accepted.
"""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict

from pydantic import Field

from ccf_operator.api.base import Moment, OpenEnum, RecordedTxID, StatusModel
from ccf_operator.contract.backup_order import Location

_MARKER = "listing: "
"""The start of the log line that holds the listing."""


class Problem(OpenEnum):
    """Why an object in the directory of the manifests is not listed as a backup."""

    INVALID = "Invalid"
    NEWER_FORMAT = "NewerFormat"
    READ_FAILED = "ReadFailed"
    """The storage did not return the object, for example because it is archived."""
    FOREIGN = "Foreign"
    """The object is certainly not a manifest. With any other problem, it may be one."""
    OTHER = "Other"


class SkippedObject(StatusModel):
    """An object that is not a readable manifest. `key` is its path below the prefix.

    `failure` is the category of the storage's error, if there was one. It is a value of `backup_report.Failure`.
    """

    key: str
    problem: Problem
    message: str
    failure: str | None = None


class ListedBackup(StatusModel):
    """A readable backup.

    `service_key` identifies the service that wrote its last transaction. `branches` has the service key of each branch
    that contains the backup. `verified` is whether it was verified when it was created.
    """

    name: str
    created_at: Moment
    tx_id: RecordedTxID = Field(alias="txID")
    bytes: int
    namespace: str
    network: str
    network_uid: str
    schedule: str | None = None
    service_key: str
    recovery_count: int
    verified: bool
    branches: list[str]


class Listing(StatusModel):
    """The content of a location.

    `backups` is in ledger order, furthest first. `branches` has the name of the furthest backup of each branch.
    `default` is the backup that a restore without a name uses, and `warning` is what to check before you restore it.

    If the location has no backups, `prefixes` has the paths below it that do. `search_incomplete` is true if there may
    be more. `error` is set if the location could not be listed, and `failure` is its cause, if the storage failed.

    `archive_tx_id` is the end of the location's archive, and `archive_error` explains why that is unknown.
    """

    backups: list[ListedBackup] = Field(default_factory=list)
    branches: list[str] = Field(default_factory=list)
    default: str | None = None
    warning: str | None = None
    skipped: list[SkippedObject] = Field(default_factory=list)
    prefixes: list[str] = Field(default_factory=list)
    search_incomplete: bool = False
    archive_tx_id: RecordedTxID | None = Field(default=None, alias="archiveTxID")
    archive_error: str | None = None
    error: str | None = None
    failure: str | None = None


def dump_location(location: Location) -> str:
    """Return the pod's order as JSON."""
    return json.dumps(asdict(location), separators=(",", ":"))


def log_line(listing: Listing) -> str:
    """Return the line that the pod prints."""
    return _MARKER + json.dumps(listing.model_dump(mode="json", by_alias=True), separators=(",", ":"))


def find_listing(log: str) -> Listing | None:
    """Return the listing in a pod's log, or None if the log has no complete one."""
    for line in reversed(log.splitlines()):
        if line.startswith(_MARKER):
            with suppress(ValueError):
                return Listing.model_validate_json(line.removeprefix(_MARKER))
    return None
