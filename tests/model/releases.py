"""The CCF releases of the model."""

SIX, BRIDGE, NEWEST = "ccf:6.0.28", "ccf:7.0.24", "ccf:7.0.34"
RELEASES = {image: image.removeprefix("ccf:") for image in (SIX, BRIDGE, NEWEST)}
"""The images that contain a fixed CCF version. Every other image has the version of its history."""
