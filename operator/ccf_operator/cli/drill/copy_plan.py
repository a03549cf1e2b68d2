"""Plans and performs `--from-backup`, which recovers one copy of the ledger after the other."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial

from ccf_operator.api.spec import Storage
from ccf_operator.cli.cluster import waiting
from ccf_operator.cli.cluster.kubectl import Kubectl, Object
from ccf_operator.cli.cluster.network import ARCHIVES
from ccf_operator.cli.drill.copies import Copy, find_copies, why_missing
from ccf_operator.cli.drill.copy_checks import judge_age, judge_service, tolerated_lag
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.inventory import Inventory, new_name
from ccf_operator.cli.drill.locations import address
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.drill.plan import KEYS_ADVICE, Plan
from ccf_operator.cli.drill.real_recoveries import require_no_recovery
from ccf_operator.cli.drill.step import Step
from ccf_operator.cli.drill.verdicts import describe_copy
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.model.plurals import counted


def plan_copies(plan: Plan, original: Original, *, skip_archive: bool) -> None:
    """Complete the plan with a step for each copy."""
    copies, untested = find_copies(original, skip_archive=skip_archive)
    [first] = plan.networks
    first.spec["restoreDrill"] = copies[0].restore
    for copy in copies:
        result = {"location": address(copy.location), "archive": copy.is_archive, "passed": False, "recovered": None}
        plan.copies.append(result)
        title = f"Recover the public ledger from the {copy.title}"
        plan.steps.append(Step("recover-copy", title, partial(_test, plan, original, copy, result), is_needed=False))
    size = first.spec.get("storage", {}).get("size", Storage().size)
    plan.volumes.append(f"The drill needs {counted(len(copies), 'volume')} of {size}.")
    plan.untested.append(f"Decryption of the private ledger, because the drill uses no recovery share. {KEYS_ADVICE}")
    plan.untested += untested
    restore = original.spec.get("restore", {})
    if "backup" in restore or "txID" in restore.get("archive", {}):
        plan.untested.append("The backup or TxID that spec.restore names, because the drill restores the newest.")


async def _test(plan: Plan, original: Original, copy: Copy, result: Object) -> str:
    """Recover a copy and judge it. `result` is its item in `plan.copies`."""
    try:
        return await _recover_and_judge(plan, original, copy, result)
    except Failure as failure:
        if failure.code is Exit.CHECK_FAILED and copy.writer is not None and not copy.is_archive and not copy.schedules:
            failure.fix += f" The drill tests this location because of CCFBackup {copy.writer['metadata']['name']}."
        raise


async def _recover_and_judge(plan: Plan, original: Original, copy: Copy, result: Object) -> str:
    if why := why_missing(original, copy):
        raise Failure(Exit.CHECK_FAILED, why, "Create a backup in that location.")
    network = plan.networks[0] if result is plan.copies[0] else await _next_network(plan, copy)
    await _wait_for_archive(network.inventory.kubectl, original, copy)
    found = await network.recover_copy()
    text, result["recovered"] = describe_copy(found, datetime.now(UTC))
    for finding in (judge_service(original, copy, found), judge_age(original, copy, found)):
        if finding.result is Result.FAILURE:
            raise Failure(Exit.CHECK_FAILED, finding.message, finding.fix or "")
        if finding.result is Result.SKIPPED:
            plan.untested.append(finding.message)
    result["passed"] = True
    return f"The {copy.title} passed. {text}"


async def _next_network(plan: Plan, copy: Copy) -> Exercises:
    """Delete the previous copy, and prepare one with a new name. The operator fails a drill that finds old objects."""
    previous = plan.networks[-1]
    await previous.inventory.require_record()
    await previous.inventory.delete_network()
    await require_no_recovery(previous.inventory.kubectl)
    # Its record needs no heartbeat. No other run deletes anything while that of the first record continues.
    inventory = Inventory(previous.inventory.kubectl, new_name(), previous.inventory.timeout)
    plan.networks.append(replace(previous, inventory=inventory, spec=previous.spec | {"restoreDrill": copy.restore}))
    await inventory.create(inventory.manifest("ConfigMap", inventory.name))
    return plan.networks[-1]


async def _wait_for_archive(kubectl: Kubectl, original: Original, copy: Copy) -> None:
    """Give an archive its tolerated time to store the last transaction that the drill will expect in it."""
    mark = original.high_water_mark
    if not copy.is_archive or copy.writer is None or mark is None or original.is_down:
        return
    name = copy.writer["metadata"]["name"]
    deadline = original.read_at + tolerated_lag(copy.writer)
    while copy.recorded_end < mark.tx_id and datetime.now(UTC) < deadline:
        await asyncio.sleep(waiting.POLL_SECONDS)
        copy = replace(copy, writer=await kubectl.get(ARCHIVES, name))
