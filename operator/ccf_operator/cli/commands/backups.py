"""kubectl ccf backup, backups, verify-backup, restore: copies of a ledger that outlive the cluster."""

from __future__ import annotations

import asyncio
import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, Any
from urllib.parse import urlsplit

import typer
from rich.table import Table

from ccf_operator.api.backup import BackupCondition, BackupReason, CCFBackupSpec, CCFBackupStatus
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.kubectl import Kubectl, KubectlFailed, cluster_failure
from ccf_operator.cli.manifest_file import read_objects
from ccf_operator.cli.network import load
from ccf_operator.cli.options import DryRun, Format, NetworkName, Output, on_cluster
from ccf_operator.cli.output import for_people, write
from ccf_operator.cli.tolerant_reading import read_spec, read_status
from ccf_operator.domain.backups.conditions import is_finished
from ccf_operator.domain.backups.verification import is_verification_pending
from ccf_operator.model import labels
from ccf_operator.model.command_lines import kubectl_command, plugin_command

_RESOURCE = f"{labels.BACKUP_PLURAL}.{labels.GROUP}"
_POLL_SECONDS = 1.0

_ADDRESS = "s3://BUCKET[/PREFIX], pvc://CLAIM[/PREFIX]"
_SNAPSHOT = "volumesnapshot://"
To = Annotated[
    str, typer.Option("--to", metavar="ADDRESS", help=f"Where the copy goes: {_ADDRESS}, or {_SNAPSHOT}[CLASS].")
]
From = Annotated[
    str, typer.Option("--from", metavar="ADDRESS", help=f"Where the backup is: {_ADDRESS}, or {_SNAPSHOT}NAME.")
]
Endpoint = Annotated[str | None, typer.Option("--endpoint", metavar="URL", help="Of the object store, if not AWS.")]
Region = Annotated[str | None, typer.Option("--region", metavar="NAME", help="Of the bucket, if not us-east-1.")]
Secret = Annotated[
    str | None, typer.Option("--secret", metavar="NAME", help="The Secret with the credentials of the bucket.")
]
ServiceAccount = Annotated[
    str | None,
    typer.Option("--service-account", metavar="NAME", help="Instead: the ServiceAccount that the cloud gives them to."),
]
NewName = Annotated[str, typer.Argument(metavar="NAME", help="Name of the CCFNetwork that is created.")]
Manifest = Annotated[
    Path,
    typer.Option(
        "--filename", "-f", metavar="FILE", help="Manifest of a CCFNetwork, YAML or JSON: its image, nodes, storage."
    ),
]
BackupName = Annotated[str, typer.Argument(metavar="BACKUP", help="Name of the CCFBackup.")]
Which = Annotated[str | None, typer.Option("--backup", metavar="NAME", help="One that is not the newest.")]


@on_cluster
async def backup(
    kubectl: Kubectl,
    name: NetworkName,
    to: To,
    endpoint: Endpoint = None,
    region: Region = None,
    secret: Secret = None,
    service_account: ServiceAccount = None,
    dry_run: DryRun = False,
    output: Output = Format.TEXT,
) -> None:
    """Copy the network's ledger to where it outlives the cluster.

    Waits until the copy was read back, and is whole."""
    network = await load(kubectl, name)
    if to.startswith(_SNAPSHOT):
        class_name = to.removeprefix(_SNAPSHOT)
        destination = {"volumeSnapshot": {"className": class_name} if class_name else {}}
    else:
        destination = location(to, endpoint, secret, service_account, region)
    manifest = {
        "apiVersion": labels.API_VERSION,
        "kind": labels.BACKUP_KIND,
        "metadata": {"generateName": f"{name}-", "namespace": network.namespace},
        "spec": {"network": name, "destination": destination},
    }
    if dry_run:
        write(manifest, Format.YAML if output is Format.TEXT else output)
        return
    out = for_people(output)
    try:
        said = await kubectl.run("create", "--filename", "-", "--output", "json", stdin=json.dumps(manifest))
        made = json.loads(said)["metadata"]["name"]
        out.print(f"written: {labels.BACKUP_KIND} {made}")
        status = await _follow(kubectl.within(network.namespace), made, output)
    except KubectlFailed as error:
        raise cluster_failure(error) from error
    _show_result(made, status, output)


@on_cluster
async def verify_backup(kubectl: Kubectl, name: BackupName, output: Output = Format.TEXT) -> None:
    """Read a backup back, and say whether it is still whole."""
    try:
        if await kubectl.get(_RESOURCE, name) is None:
            raise _no_backup(name)
        request = f"{labels.VERIFY_REQUEST}={datetime.now(UTC).isoformat()}"
        await kubectl.run("annotate", _RESOURCE, name, request, "--overwrite")
        status = await _follow(kubectl, name, output)
    except KubectlFailed as error:
        raise cluster_failure(error) from error
    _show_result(name, status, output)


@on_cluster
async def backups(kubectl: Kubectl, output: Output = Format.TEXT) -> None:
    """List the backups that were made from this namespace."""
    try:
        items = json.loads(await kubectl.run("get", _RESOURCE, "--output", "json"))["items"]
    except KubectlFailed as error:
        raise cluster_failure(error) from error
    if output is not Format.TEXT:
        write([{"name": one["metadata"]["name"], **one["spec"], "status": one.get("status")} for one in items], output)
        return
    table = Table("Backup", "Network", "Complete", "Verified", "TxID", "Bytes", box=None)
    for one in items:
        status = read_status(CCFBackupStatus, one.get("status") or {}, one["metadata"]["name"])
        said = [found.status if (found := status.condition(kind)) is not None else "-" for kind in BackupCondition]
        reached = [str(value) if value is not None else "-" for value in (status.tx_id, status.bytes)]
        table.add_row(one["metadata"]["name"], one["spec"]["network"], *said, *reached)
    for_people(output).print(table if items else "there are no backups")


@on_cluster
async def restore(
    kubectl: Kubectl,
    name: NewName,
    manifest: Manifest,
    source: From,
    endpoint: Endpoint = None,
    region: Region = None,
    secret: Secret = None,
    service_account: ServiceAccount = None,
    which: Which = None,
    dry_run: DryRun = False,
) -> None:
    """Create a network that goes on from a backup.

    What was committed after the backup is lost: a person approves that before the service is recovered."""
    network = _new_network(name, manifest)
    if source.startswith(_SNAPSHOT):
        place = {"volumeSnapshot": {"name": source.removeprefix(_SNAPSHOT)}}
    else:
        place = location(source, endpoint, secret, service_account, region)
    network["spec"]["restore"] = {"source": place, **({"backup": which} if which else {})}
    if dry_run:
        write(network, Format.YAML)
        return
    out = for_people(Format.TEXT)
    try:
        if await kubectl.get(f"{labels.PLURAL}.{labels.GROUP}", name) is not None:
            why = f"there is a CCFNetwork {name}: a backup is restored as a new one"
            raise Failure(Exit.REFUSED, why, "choose another name, or delete that network if it is lost")
        out.print((await kubectl.create(network)).strip())
    except KubectlFailed as error:
        raise cluster_failure(error) from error
    out.print(f"once the backup is on a volume: {plugin_command('recovery', 'adopt', name)}")


def _new_network(name: str, manifest: Path) -> dict[str, Any]:
    """Spec and labels of a file's one CCFNetwork, under this name and in no namespace. Raises Failure."""
    found = [one for one in read_objects(manifest) if one.get("kind") == labels.KIND]
    match found:
        case [{"metadata": dict(metadata), "spec": dict(spec)}]:
            kept = {"labels": metadata["labels"]} if "labels" in metadata else {}
            return {
                "apiVersion": labels.API_VERSION,
                "kind": labels.KIND,
                "metadata": {"name": name, **kept},
                "spec": spec,
            }
    raise Failure(Exit.USAGE, f"{manifest} does not hold exactly one CCFNetwork", "name the manifest of the network")


def location(
    address: str, endpoint: str | None, secret: str | None, service_account: str | None, region: str | None = None
) -> dict[str, Any]:
    """A place for backups, as manifests name it. Raises Failure."""
    parts = urlsplit(address)
    prefix = {"prefix": parts.path.strip("/")} if parts.path.strip("/") else {}
    if parts.scheme == "pvc" and parts.netloc:
        return {"persistentVolumeClaim": {"claimName": parts.netloc}, **prefix}
    if parts.scheme != "s3" or not parts.netloc:
        raise Failure(Exit.USAGE, f"{address!r} is no place for backups", f"write {_ADDRESS}, or {_SNAPSHOT}NAME")
    if (secret is None) == (service_account is None):
        do = "name the Secret that has them, --secret NAME, or whom the cloud knows, --service-account NAME"
        raise Failure(Exit.USAGE, "a bucket takes credentials of one kind", do)
    who = {"credentialsSecretRef": {"name": secret}} if secret else {"serviceAccountName": service_account}
    where = {name: value for name, value in (("endpoint", endpoint), ("region", region)) if value}
    return {"s3": {"bucket": parts.netloc, **who, **where}, **prefix}


async def _follow(kubectl: Kubectl, name: str, output: Format) -> CCFBackupStatus:
    """Say how far a backup is until nothing more is due for it; its status then. Raises Failure if it is deleted."""
    printed = ""
    while (found := await kubectl.get(_RESOURCE, name)) is not None:
        status = read_status(CCFBackupStatus, found.get("status") or {}, name)
        request = (found["metadata"].get("annotations") or {}).get(labels.VERIFY_REQUEST)
        if is_finished(status) and not is_verification_pending(
            read_spec(CCFBackupSpec, found["spec"], name), status, request
        ):
            return status
        if (progress := _describe_progress(status)) != printed:
            for_people(output).print(printed := progress)
        await asyncio.sleep(_POLL_SECONDS)
    raise _no_backup(name)


def _no_backup(name: str) -> Failure:
    return Failure(
        Exit.REFUSED, f"there is no {labels.BACKUP_KIND} {name}", "kubectl ccf backups lists those there are"
    )


def _describe_progress(status: CCFBackupStatus) -> str:
    complete = status.condition(BackupCondition.COMPLETE)
    if status.verification.pod is not None:
        return f"pod {status.verification.pod} reads it back"
    if complete is None or is_finished(status):
        return "waiting for the operator"
    return f"{complete.reason}: {complete.message}"


def _show_result(name: str, status: CCFBackupStatus, output: Format) -> None:
    """Raises Failure unless the backup was just found whole."""
    if output is not Format.TEXT:
        write({"backup": name, **status.model_dump(mode="json", by_alias=True, exclude_none=True)}, output)
    do = f"correct what it names; {kubectl_command('describe', 'ccfb', name)} says all"
    if status.verification.problem is not None:
        raise Failure(Exit.REFUSED, f"it could not be read: {status.verification.problem}", do)
    for condition in status.conditions:
        if condition.status == "False":
            damaged = condition.reason == BackupReason.DAMAGED
            why = f"{condition.reason}: {condition.message}"
            raise Failure(Exit.REFUSED, why, "do not count on it, and make a new backup" if damaged else do)
    sent = f", of which {status.sent_bytes} were sent" if status.sent_bytes is not None else ""
    for_people(output).print(f"{name}: whole up to {status.tx_id}, {status.bytes} bytes{sent}")
