"""Judges the members' files, and whether the members hold enough recovery shares."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ccf_operator.api.spec import CCFNetworkSpec, RecoveryRole
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.governance.consortium import ConsortiumMember
from ccf_operator.cli.governance.recoverability import recoverability
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.domain.spec_references import Data, config_map_data, resolve

FILES, SHARES = "members.files", "members.shares"

_RESULTS = {"good": Result.PASS, "warn": Result.WARNING, "bad": Result.FAILURE}


def judge_files(spec: CCFNetworkSpec, config_maps: Mapping[str, Object | Refused | None], *, started: bool) -> Finding:
    """Validate the constitution and the members' files as the operator does. A missing ConfigMap is None."""
    contents: dict[str, Data | None] = {}
    for name, raw in config_maps.items():
        if isinstance(raw, Refused):
            return raw.finding(FILES)
        if raw is None:
            contents[name] = None
        elif (data := checked_data(raw)) is not None:
            contents[name] = data
        else:
            fix = "Write each value of data as a string, and each value of binaryData in base64."
            return Finding(FILES, Result.FAILURE, f"ConfigMap {name} is malformed.", fix)
    if not (problems := " ".join(resolve(spec, contents).problems)):
        return Finding(FILES, Result.PASS, "The constitution and the members' files are valid.")
    fix = "Correct these files, or create the ConfigMaps that contain them."
    if started:
        return Finding(FILES, Result.WARNING, f"{problems} A recovery reads the members from the ledger instead.", fix)
    return Finding(FILES, Result.FAILURE, problems, fix)


def checked_data(config_map: Object) -> Data | None:
    """Return the keys of a ConfigMap, or None if it is malformed."""
    try:
        data = config_map_data(config_map)
    except (ValueError, TypeError, AttributeError):  # A manifest can contain anything.
        return None
    return data if all(isinstance(value, str | bytes) for value in data.values()) else None


def judge_initial_shares(spec: CCFNetworkSpec) -> Finding:
    """Judge the consortium of a service that does not exist yet, assuming that all members become active."""
    if spec.restore is not None:
        message = "The members of a restored service come from the backup."
        return Finding(SHARES, Result.SKIPPED, message, "Run the check again after the restore.")
    people = [
        ConsortiumMember(one.name, "", MemberStatus.ACTIVE, one.recovery_role or RecoveryRole.PARTICIPANT)
        for one in spec.members
        if one.encryption_public_key is not None
    ]
    threshold = spec.recovery_threshold or max(sum(one.takes_part_in_recovery for one in spec.members), 1)
    found = judge_shares(people, threshold)
    fix = "Add members with an encryptionPublicKey, and set spec.recoveryThreshold below their number."
    return found if found.result is Result.PASS else Finding(SHARES, found.result, found.message, fix)


def judge_shares(people: Sequence[ConsortiumMember], threshold: int | None) -> Finding:
    """Judge the consortium that a service reports."""
    found = recoverability(people, threshold)
    if found.style not in _RESULTS:
        return Finding(SHARES, Result.SKIPPED, found.summary, "Run the check again when the service is open.")
    return Finding(SHARES, _RESULTS[found.style], found.summary, found.fix)
