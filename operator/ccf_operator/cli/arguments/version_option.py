"""Validates a CCF version that the user specifies."""

from __future__ import annotations

from ccf_operator.ccf.versions.releases import NEWEST, support
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.errors import Exit, Failure


def supported_version(text: str, setting: str = "--ccf-version") -> CCFVersion:
    """Parse the value of `setting`. Raises Failure if it is malformed or the version is not supported."""
    try:
        version = CCFVersion.parse(text)
    except ValueError as error:
        fix = f"Specify a version with three numbers, for example: {setting} {NEWEST}"
        raise Failure(Exit.USAGE, str(error), fix) from error
    if not support(version).runs:
        fix = f"Specify a supported version. The newest is {NEWEST}."
        raise Failure(Exit.USAGE, f"The plugin does not support CCF {version}.", fix)
    return version
