"""Ends the program of a copied helper pod before it uses a volume or a bucket (see `contract.original_pod`)."""

from __future__ import annotations

import os
import sys

from ccf_operator.contract.original_pod import ORIGINAL_UID_VARIABLE, POD_UID_VARIABLE, is_original
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.runtime.json_log import say


def exit_if_copied() -> None:
    """Exit if this pod is a copy. Node pods and manual runs have neither variable, and continue."""
    pod_uid, original_uid = os.environ.get(POD_UID_VARIABLE), os.environ.get(ORIGINAL_UID_VARIABLE)
    if pod_uid is None or is_original(pod_uid, original_uid):
        return
    say("copied", detail="This pod is a copy of a helper pod, so it does nothing. You can delete it.")
    sys.exit(ExitCode.COPIED_POD)
