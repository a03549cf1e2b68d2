"""The CCF releases of the model, and the rules of CCF that only the model needs."""

from __future__ import annotations

from simulator.versions import Change, Version

SIX, BRIDGE, NEWEST = "ccf:6.0.28", "ccf:7.0.24", "ccf:7.0.34"
RELEASES = {image: image.removeprefix("ccf:") for image in (SIX, BRIDGE, NEWEST)}
"""The images that contain a fixed CCF version. Every other image has the version of its history."""

COMMITS_BEFORE_RECONFIGURATION = Change(
    "an entry needs no majority of the configurations that follow it",
    "#8728; src/consensus/aft/cft.h",
    since=Version.parse("7.0.25"),
)
IGNORES_JSON_SNAPSHOTS = Change(
    "a node ignores a snapshot whose receipt is not one of COSE", "#8746", since=Version.parse("7.0.25")
)
LIMITS_ON_EVERY_NODE = Change(
    "pending ledger bytes have a limit, and backups enforce the limit of uncommitted transactions too",
    "#8405; src/consensus/aft/cft.h, src/node/rpc/frontend.h",
    since=Version.parse("7.0.19"),
)
REPLAYS_BY_SIGNED_BYTES = Change(
    "a proposal with a new signature over known bytes is a replay",
    "#9022; src/node/gov/proposal_replay.h",
    since=Version.parse("7.0.34"),
)
