"""These models describe where backups are stored. Backups, schedules and `spec.restore` all use them."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel
from ccf_operator.api.references import DataKeyRef, LocalRef, ObjectName

PREFIX_PATTERN = r"^[a-zA-Z0-9_-][a-zA-Z0-9._-]*(/[a-zA-Z0-9_-][a-zA-Z0-9._-]*)*$"
ENDPOINT_PATTERN = r"^https?://[^\s/@]+$"
BUCKET_PATTERN = r"^[a-z0-9][a-z0-9.-]*[a-z0-9]$"
GCS_BUCKET_PATTERN = r"^[a-z0-9][a-z0-9._-]*[a-z0-9]$"
GCS_ENDPOINT_PATTERN = r"^https?://[^\s/@?#]+/?$"
CONTAINER_PATTERN = r"^[a-z0-9](-?[a-z0-9])+$"
STORAGE_ACCOUNT_PATTERN = r"^[a-z0-9]+$"
AZURE_ENDPOINT_PATTERN = r"^https?://[^\s/@?#]+(/[a-z0-9]+)?/?$"
PROXY_PATTERN = r"^https?://[A-Za-z0-9._:\[\]-]+/?$"


class ServerSideEncryption(StrEnum):
    """The S3 server-side encryption algorithms."""

    AES256 = "AES256"
    KMS = "aws:kms"
    KMS_DSSE = "aws:kms:dsse"


class AddressingStyle(StrEnum):
    """Where the name of the bucket appears in the URL of an S3 request."""

    PATH = "Path"
    VIRTUAL_HOSTED = "VirtualHosted"


class ObjectLockMode(StrEnum):
    """The S3 Object Lock retention modes, which determine who can shorten the retention period."""

    GOVERNANCE = "GOVERNANCE"
    COMPLIANCE = "COMPLIANCE"


class ObjectLockRetention(ApiModel):
    """The S3 Object Lock retention of uploaded files, in the same form as a bucket's default retention."""

    mode: ObjectLockMode = Field(
        description="Retention mode. GOVERNANCE: users with the necessary permission can remove the lock. COMPLIANCE: "
        "no user can remove it."
    )
    days: int = Field(
        ge=1, le=36500, description="Number of days after the upload during which a file cannot be deleted."
    )


class CertificateSource(ApiModel):
    """The source of CA certificates in PEM format. Set exactly one of configMapKeyRef and secretKeyRef."""

    config_map_key_ref: DataKeyRef | None = Field(
        default=None, description="ConfigMap key that holds the CA certificates."
    )
    secret_key_ref: DataKeyRef | None = Field(default=None, description="Secret key that holds the CA certificates.")


_CERTIFICATE_AUTHORITY = (
    "CA certificates (PEM) to trust for the endpoint, in addition to the public CAs. Set exactly one of "
    "configMapKeyRef and secretKeyRef."
)


class Bucket(ApiModel):
    """A bucket in S3-compatible object storage."""

    bucket: Annotated[str, StringConstraints(pattern=BUCKET_PATTERN, min_length=3, max_length=63)] = Field(
        description="Name of the bucket. The bucket must already exist."
    )
    endpoint: Annotated[str, StringConstraints(pattern=ENDPOINT_PATTERN, max_length=300)] | None = Field(
        default=None, description="URL of the object storage service. Defaults to AWS S3."
    )
    region: Annotated[str, StringConstraints(min_length=1, max_length=64)] | None = Field(
        default=None, description="Region of the bucket. Defaults to us-east-1."
    )
    credentials_secret_ref: LocalRef | None = Field(
        default=None,
        description="Secret with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, "
        "AWS_SESSION_TOKEN. It is mounted into the backup pod, and the operator never reads it. Set exactly one of "
        "credentialsSecretRef and serviceAccountName.",
    )
    service_account_name: ObjectName | None = Field(
        default=None,
        description="ServiceAccount of the backup pod, which receives bucket credentials through workload identity. "
        "Use it instead of credentialsSecretRef.",
    )
    certificate_authority: CertificateSource | None = Field(default=None, description=_CERTIFICATE_AUTHORITY)
    addressing_style: AddressingStyle | None = Field(
        default=None,
        description="Where requests name the bucket. Path: after the endpoint. VirtualHosted: before the endpoint's "
        "host name, which some providers require. Defaults to Path.",
    )
    server_side_encryption: ServerSideEncryption | None = Field(
        default=None,
        description="Server-side encryption algorithm for uploaded files. Defaults to the bucket's setting.",
    )
    sse_kms_key_id: Annotated[str, StringConstraints(min_length=1, max_length=2048)] | None = Field(
        default=None,
        alias="sseKMSKeyId",
        description="ID of the KMS key for aws:kms encryption. Defaults to the account's default key.",
    )
    object_lock_retention: ObjectLockRetention | None = Field(
        default=None,
        description="Protects uploaded files from deletion for a period. The bucket must have Object Lock enabled. A "
        "file that an earlier backup uploaded keeps its original retention date.",
    )


class AzureContainer(ApiModel):
    """A container in Azure Blob Storage."""

    container: Annotated[str, StringConstraints(pattern=CONTAINER_PATTERN, min_length=3, max_length=63)] = Field(
        description="Name of the container. The container must already exist."
    )
    storage_account: (
        Annotated[str, StringConstraints(pattern=STORAGE_ACCOUNT_PATTERN, min_length=3, max_length=24)] | None
    ) = Field(
        default=None,
        description="Name of the storage account. Defaults to the account in the credentials Secret. Required with "
        "serviceAccountName.",
    )
    endpoint: Annotated[str, StringConstraints(pattern=AZURE_ENDPOINT_PATTERN, max_length=300)] | None = Field(
        default=None,
        description="URL of the account's Blob service, without the container. Defaults to the endpoint in the "
        "connection string, or else to https://<storageAccount>.blob.core.windows.net.",
    )
    credentials_secret_ref: LocalRef | None = Field(
        default=None,
        description="Secret with one of the keys AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN and "
        "AZURE_STORAGE_CONNECTION_STRING and, optionally, AZURE_STORAGE_ACCOUNT. It is mounted into the backup pod, "
        "and the operator never reads it. Set exactly one of credentialsSecretRef and serviceAccountName.",
    )
    service_account_name: ObjectName | None = Field(
        default=None,
        description="ServiceAccount of the backup pod, which signs in through Microsoft Entra Workload ID. The "
        "operator adds the label azure.workload.identity/use to the pod. Use it instead of credentialsSecretRef.",
    )
    certificate_authority: CertificateSource | None = Field(default=None, description=_CERTIFICATE_AUTHORITY)


class GcsBucket(ApiModel):
    """A bucket in Google Cloud Storage."""

    bucket: Annotated[str, StringConstraints(pattern=GCS_BUCKET_PATTERN, min_length=3, max_length=222)] = Field(
        description="Name of the bucket. The bucket must already exist."
    )
    endpoint: Annotated[str, StringConstraints(pattern=GCS_ENDPOINT_PATTERN, max_length=300)] | None = Field(
        default=None, description="URL of the Cloud Storage XML API. Defaults to https://storage.googleapis.com."
    )
    credentials_secret_ref: LocalRef | None = Field(
        default=None,
        description="Secret with the JSON key file of a Google service account, as its only key or as "
        "credentials.json. It is mounted into the backup pod, and the operator never reads it. Set exactly one of "
        "credentialsSecretRef and serviceAccountName.",
    )
    service_account_name: ObjectName | None = Field(
        default=None,
        description="ServiceAccount of the backup pod, which signs in through Workload Identity Federation for GKE. "
        "Use it instead of credentialsSecretRef.",
    )
    certificate_authority: CertificateSource | None = Field(default=None, description=_CERTIFICATE_AUTHORITY)


ObjectStorage = Bucket | AzureContainer | GcsBucket


class Proxy(ApiModel):
    """An HTTP proxy through which backup pods reach object storage."""

    url: Annotated[str, StringConstraints(pattern=PROXY_PATTERN, max_length=300)] = Field(
        description="URL of the proxy, without a user name or password."
    )
    credentials_secret_ref: LocalRef | None = Field(
        default=None, description="Secret with the keys username and password, if the proxy requires them."
    )
    no_proxy: Annotated[str, StringConstraints(max_length=2048)] | None = Field(
        default=None,
        description="Comma-separated host names, domains, IP addresses and CIDR blocks to reach directly, as in "
        "NO_PROXY. Cloud metadata services are always reached directly.",
    )


class ClaimSource(ApiModel):
    """A PVC that stores backups. Backup pods on any Kubernetes node must be able to mount it."""

    claim_name: ObjectName = Field(description="Name of the PVC, in the namespace of the network.")


class BackupLocation(ApiModel):
    """A bucket, a container or a PVC that stores backups as files."""

    s3: Bucket | None = Field(default=None, description="S3-compatible bucket that stores the backups.")
    azure: AzureContainer | None = Field(
        default=None, description="Azure Blob Storage container that stores the backups."
    )
    gcs: GcsBucket | None = Field(default=None, description="Google Cloud Storage bucket that stores the backups.")
    persistent_volume_claim: ClaimSource | None = Field(default=None, description="PVC that stores the backups.")
    prefix: Annotated[str, StringConstraints(pattern=PREFIX_PATTERN, max_length=200)] | None = Field(
        default=None,
        description="Path in the bucket, container or PVC under which the backups are stored. Defaults to "
        "<namespace>/<network>. Two networks must not share a prefix.",
    )
    proxy: Proxy | None = Field(
        default=None,
        description="HTTP proxy for s3, azure or gcs. Defaults to the variables HTTPS_PROXY, HTTP_PROXY and NO_PROXY, "
        "if your cluster injects them into pods.",
    )

    @property
    def object_storage(self) -> ObjectStorage | None:
        """The bucket or container, or None if the backups are not in object storage."""
        return self.s3 or self.azure or self.gcs


class VolumeSnapshotDestination(ApiModel):
    """A VolumeSnapshot of one node's volume. It has the same name as the backup."""

    class_name: ObjectName | None = Field(
        default=None,
        description="Name of the VolumeSnapshotClass. Defaults to the default class of the volume's CSI driver.",
    )
    storage_class_name: ObjectName | None = Field(
        default=None,
        description="StorageClass of the temporary volume on which the backup is verified. Defaults to the cluster's "
        "default class. It must use the same CSI driver as the snapshot. If its reclaim policy is Retain, each "
        "verification leaves a PersistentVolume behind.",
    )


class Destination(BackupLocation):
    """The destination of a backup. Set exactly one of s3, azure, gcs, persistentVolumeClaim and volumeSnapshot."""

    volume_snapshot: VolumeSnapshotDestination | None = Field(
        default=None, description="Stores the backup as a VolumeSnapshot of one node's volume, named after the backup."
    )


class RestoreSource(BackupLocation):
    """The backup to restore. Set exactly one of s3, azure, gcs, persistentVolumeClaim and volumeSnapshot."""

    volume_snapshot: LocalRef | None = Field(
        default=None, description="VolumeSnapshot of a node's volume to restore from."
    )
