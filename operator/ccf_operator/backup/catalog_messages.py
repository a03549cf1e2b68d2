"""Describes a catalog in the reports of backup pods, which have a size limit."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC

from ccf_operator.backup.catalog import Catalog, Position
from ccf_operator.backup.manifest import Manifest
from ccf_operator.contract.backup_listing import Problem, SkippedObject

_BRANCHES_LENGTH = 2200
"""The space for a list of branches, in characters. It is enough for 20 branches with typical backup names."""
_SKIPPED_LENGTH = 800
_SEE_ALL = "To list all backups, run kubectl ccf backups --from with the address of the location."


def describe(backup: Manifest) -> str:
    """Return the name, time, TxID and service of a backup."""
    time = f"{backup.created_at.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
    return f"{backup.backup} ({time}, TxID {backup.tx_id}, service {Position.of(backup).service.key[:8]})"


def choice_required(catalog: Catalog) -> str:
    """Explain why a restore without a name cannot use any backup of a catalog that is not empty."""
    parts = []
    if len(catalog.branches) > 1:
        parts.append(f"The location has backups of {len(catalog.branches)} different branches or ledgers.")
    if catalog.unreadable:
        parts.append("The location has an unreadable manifest, which may be the newest backup.")
    if catalog.branches:
        which = "backup of each branch" if len(catalog.branches) > 1 else "readable backup"
        furthest = _fitted([describe(one) for one in catalog.branches], _BRANCHES_LENGTH)
        parts.append(f"Set spec.restore.backup to choose a backup. The furthest {which} is: {furthest}.")
    else:
        parts.append("No backup is readable.")
    if catalog.unreadable:
        parts.append(f"Unreadable: {_with_causes(catalog.unreadable, _SKIPPED_LENGTH)}.")
    return " ".join([*parts, _SEE_ALL])


def deleted_backups(deleted: Catalog, remaining: Catalog) -> str | None:
    """Explain that a versioned bucket has deleted backups that may reach further than the remaining ones, if it has."""
    if not deleted.backups and not deleted.skipped:
        return None
    text = "Some backups were deleted or overwritten, but the bucket still has their earlier versions."
    if deleted.backups:
        hidden = _fitted([describe(one) for one in deleted.branches], _BRANCHES_LENGTH // 2)
        text += f" To restore one, set spec.restore.backup to its name: {hidden}."
    if deleted.skipped:
        text += f" These are unreadable, and may include the newest backup: {_with_causes(deleted.skipped, 500)}."
    if remaining.branches:
        furthest = _fitted([describe(one) for one in remaining.branches], _BRANCHES_LENGTH // 2)
        if deleted.backups:
            text += f" You can also name a remaining backup, which lacks some of their transactions: {furthest}."
        else:
            text += f" To restore a remaining backup, set spec.restore.backup to its name: {furthest}."
    return text


def default_warning(catalog: Catalog) -> str | None:
    """Return a warning if the default backup may come from a drill."""
    if catalog.default is None or (earlier := catalog.predecessor(catalog.default)) is None:
        return None
    return (
        "This backup comes from a network that was itself restored. If that network was a drill, restore the last "
        f"backup of the network before it instead: {describe(earlier)}."
    )


def foreign_warning(catalog: Catalog) -> str | None:
    """Return a warning if the directory of the manifests has objects of another tool."""
    keys = [one.key for one in catalog.skipped if one.problem is Problem.FOREIGN]
    return f"These objects are not backups and were ignored: {_fitted(keys, 120)}." if keys else None


def other_branch_refusal(blocking: Sequence[Manifest]) -> str:
    """Explain why the copier refuses a destination, and what to do."""
    return (
        "The destination holds another branch of the ledger, or another ledger, so nothing was uploaded. Set "
        "spec.destination.prefix of the schedule, or of a new backup, to an unused prefix. The other branch ends with "
        f"backup {describe(blocking[0])}."
    )


def copy_warnings(catalog: Catalog, backup: Manifest) -> list[str]:
    """Return what is wrong at the location of a backup that succeeded."""
    warnings = []
    if others := catalog.other_branches(Position.of(backup)):
        warnings.append(f"A restore must name its backup, because another branch ends with {describe(others[0])}.")
    if catalog.unreadable:
        warnings.append(f"Unreadable manifests: {_with_causes(catalog.unreadable, 250)}.")
    return [*warnings, *filter(None, [foreign_warning(catalog)])]


def _with_causes(skipped: Sequence[SkippedObject], length: int) -> str:
    return _fitted([f"{one.key} ({one.message[:180].rstrip('.')})" for one in skipped], length)


def _fitted(items: Sequence[str], length: int) -> str:
    """Join the items that fit in `length` characters, and count the others.

    Characters that JSON would escape are replaced, so that the text has the same length in a report.
    """
    shown: list[str] = []
    for item in items:
        if shown and len(", ".join([*shown, item])) > length:
            break
        shown.append("".join(one if " " <= one <= "~" and one not in '"\\' else "?" for one in item[:length]))
    return ", ".join(shown) + (f" and {len(items) - len(shown)} more" if len(shown) < len(items) else "")
