"""The CCF releases of the model."""

from simulator.versions import DEFAULT

DEFAULT_VERSION = str(DEFAULT)
OLD_VERSION = "6.0.28"
"""A hung disk blocks the whole node, and a follower discards unsigned entries."""
LONE_VERSION = "7.0.14"
"""The default for a single node. In later releases it replies before it writes, so each recovery needs an approval."""

SIX, BRIDGE, NEWEST = "ccf:6.0.28", "ccf:7.0.24", "ccf:7.0.34"
RELEASES = {image: image.removeprefix("ccf:") for image in (SIX, BRIDGE, NEWEST)}
"""The images that contain a fixed CCF version. Every other image has the version of its history."""
