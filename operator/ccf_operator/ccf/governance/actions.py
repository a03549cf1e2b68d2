"""Builds the actions that proposals contain, with their arguments (CCF facts §6.4)."""

from __future__ import annotations

import calendar
import time
from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from ccf_operator.ccf.governance.messages import Action


class ActionName(StrEnum):
    """The actions that this project handles specially. A constitution can define others."""

    TRANSITION_SERVICE_TO_OPEN = "transition_service_to_open"
    TRANSITION_NODE_TO_TRUSTED = "transition_node_to_trusted"
    REMOVE_NODE = "remove_node"
    SET_ALL_NODES_CERTIFICATE_VALIDITY = "set_all_nodes_certificate_validity"
    SET_SERVICE_CERTIFICATE_VALIDITY = "set_service_certificate_validity"
    SET_MEMBER = "set_member"
    SET_MEMBER_DATA = "set_member_data"
    REMOVE_MEMBER = "remove_member"
    SET_RECOVERY_THRESHOLD = "set_recovery_threshold"
    SET_CONSTITUTION = "set_constitution"
    ADD_SNP_HOST_DATA = "add_snp_host_data"
    TRIGGER_LEDGER_REKEY = "trigger_ledger_rekey"
    TRIGGER_SNAPSHOT = "trigger_snapshot"


def transition_service_to_open(next_identity: str, previous_identity: str | None = None) -> Action:
    """Build the action that opens the service (CCF facts §6.4).

    `next_identity` is the current service certificate. After a recovery, `previous_identity` is the certificate of the
    service that was recovered. Both are PEM.
    """
    args = {"next_service_identity": next_identity}
    if previous_identity is not None:
        args["previous_service_identity"] = previous_identity
    return _action(ActionName.TRANSITION_SERVICE_TO_OPEN, args)


def transition_node_to_trusted(node_id: str, valid_from: str, validity_period_days: int | None = None) -> Action:
    """Build the action that makes a Pending node Trusted.

    `valid_from` is the time from which the node's certificate is valid, in the format of `certificate_time`.
    """
    return _action(
        ActionName.TRANSITION_NODE_TO_TRUSTED, {"node_id": node_id, **_validity(valid_from, validity_period_days)}
    )


def remove_node(node_id: str) -> Action:
    """Build the action that retires a Trusted node or deletes a Pending node."""
    return _action(ActionName.REMOVE_NODE, {"node_id": node_id})


def set_all_nodes_certificate_validity(valid_from: str, validity_period_days: int | None = None) -> Action:
    return _action(ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY, _validity(valid_from, validity_period_days))


def set_service_certificate_validity(valid_from: str, validity_period_days: int | None = None) -> Action:
    return _action(ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, _validity(valid_from, validity_period_days))


def set_member(
    certificate: str,
    encryption_public_key: str | None = None,
    member_data: Any = None,
    recovery_role: str | None = None,
) -> Action:
    """Build the action that adds a member. For an existing member, the action resets the status to Accepted."""
    args = {
        "cert": certificate,
        "encryption_pub_key": encryption_public_key,
        "member_data": member_data,
        "recovery_role": recovery_role,
    }
    return _action(ActionName.SET_MEMBER, {name: value for name, value in args.items() if value is not None})


def remove_member(member_id: str) -> Action:
    return _action(ActionName.REMOVE_MEMBER, {"member_id": member_id})


def set_member_data(member_id: str, member_data: Any) -> Action:
    return _action(ActionName.SET_MEMBER_DATA, {"member_id": member_id, "member_data": member_data})


def set_user(certificate: str, user_data: Any = None) -> Action:
    return _action("set_user", {"cert": certificate} | ({} if user_data is None else {"user_data": user_data}))


def remove_user(user_id: str) -> Action:
    return _action("remove_user", {"user_id": user_id})


def set_recovery_threshold(threshold: int) -> Action:
    return _action(ActionName.SET_RECOVERY_THRESHOLD, {"recovery_threshold": threshold})


def set_js_app(metadata: Mapping[str, Any], modules: Mapping[str, str]) -> Action:
    """Build the action that installs a JavaScript application.

    `metadata` has the format of CCF's app.json, and `modules` maps module names to source code.
    """
    bundle = {
        "metadata": dict(metadata),
        "modules": [{"name": name, "module": source} for name, source in modules.items()],
    }
    return _action("set_js_app", {"bundle": bundle})


def add_virtual_host_data(host_data: str) -> Action:
    return _action("add_virtual_host_data", {"host_data": host_data, "metadata": ""})


def add_snp_host_data(host_data: str) -> Action:
    """Build the action that lets SEV-SNP nodes with a certain security policy join.

    `host_data` is the hexadecimal SHA-256 digest of the policy. The policy text is left empty, because CCF does not
    need it to admit a node.
    """
    return _action(ActionName.ADD_SNP_HOST_DATA, {"host_data": host_data, "security_policy": ""})


def add_snp_measurement(measurement: str) -> Action:
    """Build the action that lets SEV-SNP nodes with this launch measurement (hexadecimal) join."""
    return _action("add_snp_measurement", {"measurement": measurement})


def set_snp_minimum_tcb(cpuid: str, tcb: str) -> Action:
    """Build the action that lets SEV-SNP nodes join on a CPU model, from this TCB version. Both are hexadecimal."""
    return _action("set_snp_minimum_tcb_version_hex", {"cpuid": cpuid, "tcb_version": tcb})


def add_snp_uvm_endorsement(did: str, feed: str, svn: str) -> Action:
    """Build the action that lets SEV-SNP nodes join from certain utility VMs (the VMs that host the containers).

    The issuer `did` must have endorsed the VM in `feed`, with a security version number of at least `svn`.
    """
    return _action("add_snp_uvm_endorsement", {"did": did, "feed": feed, "svn": svn})


def trigger_ledger_rekey() -> Action:
    return _action(ActionName.TRIGGER_LEDGER_REKEY, None)


def trigger_recovery_shares_refresh() -> Action:
    return _action("trigger_recovery_shares_refresh", None)


def trigger_snapshot() -> Action:
    return _action(ActionName.TRIGGER_SNAPSHOT, None)


def trigger_ledger_chunk() -> Action:
    return _action("trigger_ledger_chunk", None)


def certificate_time(seconds: float) -> str:
    """Format a Unix time as a `valid_from` value: YYMMDDhhmmssZ, in UTC."""
    return time.strftime("%y%m%d%H%M%SZ", time.gmtime(seconds))


def certificate_seconds(valid_from: object) -> float | None:
    """Return the Unix time of a value that `certificate_time` wrote, or None for any other value."""
    try:
        return float(calendar.timegm(time.strptime(str(valid_from), "%y%m%d%H%M%SZ")))
    except ValueError:
        return None


def since_yesterday(seconds: float) -> str:
    """Return a `valid_from` value for the start of the previous day (UTC), which allows for clock skew.

    The value is constant for a whole day, so members who propose the same change produce equivalent proposals.
    """
    return certificate_time(seconds // 86400 * 86400 - 86400)


def _action(name: str, args: Mapping[str, Any] | None) -> Action:
    return {"name": str(name), "args": args if args is None else dict(args)}


def _validity(valid_from: str, days: int | None) -> dict[str, Any]:
    return {"valid_from": valid_from} if days is None else {"valid_from": valid_from, "validity_period_days": days}
