"""The options that describe a backup location, and their conversion to the form that a manifest uses."""

from __future__ import annotations

import re
from dataclasses import dataclass, fields
from itertools import pairwise
from pathlib import Path
from typing import Annotated, Any
from urllib.parse import SplitResult, urlsplit

import typer
from pydantic import ValidationError

from ccf_operator.api import backup_location
from ccf_operator.api.cel_rules import PATTERNS
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.inputs.server_urls import check_server_url
from ccf_operator.inputs.user_text import BadInput

ADDRESSES = "s3://BUCKET[/PREFIX], az://CONTAINER[/PREFIX], gs://BUCKET[/PREFIX], pvc://PVC[/PREFIX]"
SNAPSHOT = "volumesnapshot://"
_ENDPOINT_EXAMPLES = {
    "s3": "https://s3.example:9000",
    "az": "https://myaccount.blob.core.windows.net",
    "gs": "https://storage.googleapis.com",
}

Endpoint = Annotated[
    str | None,
    typer.Option(
        "--endpoint", metavar="URL", help="URL of the object storage. The default is that of AWS, Azure or Google."
    ),
]
Region = Annotated[
    str | None, typer.Option("--region", metavar="NAME", help="Region of an S3 bucket. The default is us-east-1.")
]
VirtualHosted = Annotated[
    bool, typer.Option("--virtual-hosted", help="Put the name of an S3 bucket in the host name instead of the path.")
]
StorageAccount = Annotated[
    str | None,
    typer.Option(
        "--storage-account", metavar="NAME", help="Azure storage account. The default is the account in the Secret."
    ),
]
Secret = Annotated[
    str | None, typer.Option("--secret", metavar="NAME", help="Secret that contains the storage credentials.")
]
ServiceAccount = Annotated[
    str | None,
    typer.Option(
        "--service-account",
        metavar="NAME",
        help="ServiceAccount that receives storage credentials through workload identity. Use it instead of --secret.",
    ),
]
ProxyUrl = Annotated[
    str | None, typer.Option("--proxy", metavar="URL", help="HTTP proxy through which pods reach the object storage.")
]
ProxySecret = Annotated[
    str | None,
    typer.Option("--proxy-secret", metavar="NAME", help="Secret with the keys username and password for the proxy."),
]

_POD = "Pod options"
FromEnvironment = Annotated[
    bool,
    typer.Option(
        "--credentials-from-env",
        help="Use the credentials in your environment, so that no cluster is needed: AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY; AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING; or "
        "GOOGLE_APPLICATION_CREDENTIALS. AWS_SESSION_TOKEN, AWS_ENDPOINT_URL, AWS_REGION and AZURE_STORAGE_ACCOUNT "
        "also apply.",
    ),
]
CaCertificates = Annotated[
    Path | None, typer.Option("--cacert", metavar="FILE", help="CA certificates to trust for the endpoint.")
]
InCluster = Annotated[
    bool,
    typer.Option(
        "--in-cluster", help="Read the location from a pod, if your computer cannot reach it.", rich_help_panel=_POD
    ),
]
Image = Annotated[
    str | None,
    typer.Option(
        "--image", metavar="IMAGE", help="Image of the pod. The default is the operator's.", rich_help_panel=_POD
    ),
]
PullSecret = Annotated[
    str | None,
    typer.Option("--image-pull-secret", metavar="NAME", help="Secret for pulling the image.", rich_help_panel=_POD),
]
Requests = Annotated[
    list[str] | None,
    typer.Option(
        "--request",
        metavar="NAME=QUANTITY",
        help="Resource request of the pod, such as cpu=100m. Repeat it for several resources.",
        rich_help_panel=_POD,
    ),
]
Limits = Annotated[
    list[str] | None,
    typer.Option(
        "--limit",
        metavar="NAME=QUANTITY",
        help="Resource limit of the pod, such as memory=512Mi. Repeat it for several resources.",
        rich_help_panel=_POD,
    ),
]
PriorityClass = Annotated[
    str | None, typer.Option("--priority-class", metavar="NAME", help="PriorityClass of the pod.", rich_help_panel=_POD)
]
PodServiceAccount = Annotated[
    str | None,
    typer.Option(
        "--pod-service-account",
        metavar="NAME",
        help="ServiceAccount of the pod, if you do not use --service-account.",
        rich_help_panel=_POD,
    ),
]
RunAsUser = Annotated[
    int | None,
    typer.Option(
        "--run-as-user",
        metavar="UID",
        min=1,
        max=2_147_483_647,
        help="User ID of the pod. The default is 1000. For a PVC, use the network's spec.pods.runAsUser.",
        rich_help_panel=_POD,
    ),
]
PlatformUser = Annotated[
    bool,
    typer.Option(
        "--platform-user",
        help="Let the cluster assign the user ID of the pod, as OpenShift requires.",
        rich_help_panel=_POD,
    ),
]


@dataclass(frozen=True)
class StorageOptions:
    """Groups the options for object storage."""

    endpoint: Endpoint = None
    region: Region = None
    virtual_hosted: VirtualHosted = False
    storage_account: StorageAccount = None
    secret: Secret = None
    service_account: ServiceAccount = None
    proxy: ProxyUrl = None
    proxy_secret: ProxySecret = None


@dataclass(frozen=True)
class ListingOptions(StorageOptions):
    """Groups the options with which the plugin reaches a location to list it."""

    credentials_from_env: FromEnvironment = False
    cacert: CaCertificates = None
    in_cluster: InCluster = False
    image: Image = None
    image_pull_secret: PullSecret = None
    run_as_user: RunAsUser = None
    requests: Requests = None
    limits: Limits = None
    priority_class: PriorityClass = None
    pod_service_account: PodServiceAccount = None
    platform_user: PlatformUser = False


def check_unused_options(address: str, options: StorageOptions) -> None:
    """Raise Failure if an option for object storage was given with the address of a PVC or a VolumeSnapshot."""
    for option in fields(StorageOptions):
        if getattr(options, option.name):
            raise _does_not_apply(f"--{option.name.replace('_', '-')}", address.partition("://")[0])


def location(address: str, options: StorageOptions) -> dict[str, Any]:
    """Convert the address of object storage or a PVC, and its options, into a location in a manifest.

    Raises Failure if they are invalid. The message does not repeat a password or a SAS token.
    """
    parts = _split(address)
    prefix = {"prefix": parts.path.strip("/")} if parts.path.strip("/") else {}
    if parts.scheme == "pvc":
        check_unused_options(address, options)
        return _validated({"persistentVolumeClaim": {"claimName": parts.netloc}, **prefix})
    if options.storage_account and parts.scheme != "az":
        raise _does_not_apply("--storage-account", parts.scheme)
    if options.virtual_hosted and parts.scheme != "s3":
        raise _does_not_apply("--virtual-hosted", parts.scheme)
    if options.region and parts.scheme != "s3":
        raise _does_not_apply("--region", parts.scheme)
    if bool(options.secret) == bool(options.service_account):
        fix = "Use --secret NAME for a Secret with the credentials, or --service-account NAME for workload identity."
        raise Failure(Exit.USAGE, "Object storage requires exactly one of --secret and --service-account.", fix)
    if options.endpoint:
        path = "/[a-z0-9]+" if parts.scheme == "az" else ""  # Emulators have the account in the path.
        _check_url(options.endpoint, "The endpoint", _ENDPOINT_EXAMPLES[parts.scheme], f"({path})?/*")
    if parts.scheme == "az" and "." in parts.netloc:
        fix = "Use az://CONTAINER[/PREFIX], and name the account with --storage-account."
        raise Failure(Exit.USAGE, f"{parts.netloc!r} is not the name of a container.", fix)
    if parts.scheme == "az" and options.service_account and not options.storage_account:
        why = "Workload identity requires the name of the storage account."
        raise Failure(Exit.USAGE, why, "Add --storage-account NAME.")
    who = (
        {"credentialsSecretRef": {"name": options.secret}}
        if options.secret
        else {"serviceAccountName": options.service_account}
    )
    style = backup_location.AddressingStyle.VIRTUAL_HOSTED.value if options.virtual_hosted else None
    settings = {
        "endpoint": (options.endpoint or "").rstrip("/"),
        "region": options.region,
        "addressingStyle": style,
        "storageAccount": options.storage_account,
    }
    access = {**who, **{key: value for key, value in settings.items() if value}}
    storage = {
        "s3": {"s3": {"bucket": parts.netloc, **access}},
        "az": {"azure": {"container": parts.netloc, **access}},
        "gs": {"gcs": {"bucket": parts.netloc, **access}},
    }
    return _validated({**storage[parts.scheme], **prefix, **_proxy(options.proxy, options.proxy_secret)})


def _validated(place: dict[str, Any]) -> dict[str, Any]:
    """Return the location. Raises Failure, without repeating a value, if the CRD's schema would reject it."""
    try:
        backup_location.BackupLocation.model_validate(place)
    except ValidationError as error:
        first = error.errors()[0]
        field = ".".join(map(str, first["loc"]))
        pattern = first.get("ctx", {}).get("pattern")
        cause = _mismatch(first["input"], pattern) if pattern else "is not valid"
        fix = PATTERNS[pattern] if pattern else f"{first['msg']}."
        raise Failure(Exit.USAGE, f"The location's {field} {cause}.", fix) from None
    return place


def _mismatch(name: str, pattern: str) -> str:
    """Return why a name does not match its pattern, by trying its parts between letters that every name allows."""
    parts = (*name, *map("".join, pairwise(name)))
    trials = [(f"a{part}a", f"cannot contain {part!a}") for part in parts]
    trials += [(f"{name[:1]}a", f"cannot begin with {name[:1]!a}"), (f"a{name[-1:]}", f"cannot end with {name[-1:]!a}")]
    is_name = re.fullmatch(pattern, "aaa")
    return next((cause for text, cause in trials if is_name and not re.fullmatch(pattern, text)), "is not valid")


def _check_url(url: str, name: str, example: str, path: str = "") -> None:
    try:
        check_server_url(url, name, example, path)
    except BadInput as error:
        raise Failure(Exit.USAGE, f"{error.problem}.", f"{error.fix}.") from None


def _split(address: str) -> SplitResult:
    forms = f"Use one of these forms: {ADDRESSES}, or {SNAPSHOT}NAME"
    if "?" in address or "@" in address:
        why = "A backup address cannot contain '?' or '@'. Credentials belong in the Secret that --secret names."
        raise Failure(Exit.USAGE, why, forms)
    try:
        parts = urlsplit(address, allow_fragments=False)
    except ValueError:
        parts = None
    if parts is not None and (parts.scheme in ("http", "https") or ":" in parts.netloc):
        raise Failure(Exit.USAGE, "A backup address cannot name a server. Its URL belongs in --endpoint.", forms)
    if parts is None or parts.scheme not in ("s3", "az", "gs", "pvc") or not parts.netloc:
        is_known = address.startswith(("s3://", "az://", "gs://", "pvc://"))
        cause = "names no bucket, container or PVC" if is_known else "does not begin with a supported scheme"
        # A connection string is not repeated, because it contains a key.
        shown = "The value" if "=" in address else repr(address)
        raise Failure(Exit.USAGE, f"{shown} is not a valid backup address, because it {cause}.", forms)
    return parts


def _proxy(url: str | None, secret: str | None) -> dict[str, Any]:
    if not url:
        if secret:
            raise Failure(Exit.USAGE, "--proxy-secret requires --proxy.", "Add --proxy URL.")
        return {}
    _check_url(url, "The value of --proxy", "http://proxy.example:3128, and --proxy-secret for a login")
    return {"proxy": {"url": url, **({"credentialsSecretRef": {"name": secret}} if secret else {})}}


def _does_not_apply(option: str, scheme: str) -> Failure:
    return Failure(Exit.USAGE, f"{option} cannot be used with {scheme}:// addresses.", f"Remove {option}.")
