"""What a volume's claim says of the ledger on it: an annotation, written while the service is well.

It is what remains for a recovery when the network object, or its status, is gone. For a ledger that another operator or
a person has put on a volume, a person writes it; then `serviceCertificate` alone may do.
"""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import RecordedTxID, StatusModel
from ccf_operator.api.service_status import Configuration, LedgerVersions
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.stored_formats import PVC_ANNOTATION

GREATEST_NUMBER = 10**9
"""Of a generation, a node or a volume: what says more was not written by an operator, and would be no name any more."""


class VolumeAnnotation(StatusModel):
    """The value of the annotation `ccf.dev/recovery`, as JSON."""

    version: int = Field(default=PVC_ANNOTATION.version, description="Version of this format.")
    network_uid: str | None = Field(default=None, description="UID of the CCFNetwork the ledger was written for.")
    lineage: list[int] = Field(
        default_factory=lambda: [0], description="The generations that together hold the ledger."
    )
    next_generation: int | None = Field(default=None, description="The first generation that was never given away.")
    next_node: int | None = Field(default=None, description="Number of the node that was to come next.")
    next_volume: int | None = Field(default=None, description="Number of the volume that was to come next.")
    service_certificate: str = Field(description="PEM of the certificate of the service whose ledger it is.")
    service_key: str | None = Field(
        default=None, description="SHA-256 of that service's public key (DER), hex; absent: that of the certificate."
    )
    first_service_key: str | None = Field(default=None, description="The same of the service that began the ledger.")
    recovery_count: int = Field(default=0, description="CCF's count of recoveries of that service.")
    node_id: str | None = Field(default=None, description="CCF node id of the node that wrote the last generation.")
    disk_kept: bool = Field(
        default=False,
        description="Whether that node is known to have ended on a machine that went on running, so that all it wrote "
        "is on the volume.",
    )
    final: bool = Field(
        default=False,
        description="Whether this is the last word on the volume: written when the network was deleted, or after the "
        "volume itself was read.",
    )
    configuration: Configuration | None = Field(default=None, description="The last committed configuration known.")
    high_water_mark: RecordedTxID | None = Field(default=None, description="A TxID that was seen committed.")
    versions: LedgerVersions | None = Field(
        default=None, description="Versions of CCF that are known to have written the ledger."
    )


def read_annotation(text: str | None) -> VolumeAnnotation | None:
    """What an annotation says, with the service's key; None if this operator does not understand it.

    None does not permit overwriting it, because a later release may have written it: see `PVC_ANNOTATION`.
    """
    if not text:
        return None
    try:
        annotation = VolumeAnnotation.model_validate_json(text)
        if not annotation.service_key:
            annotation.service_key = key_fingerprint(annotation.service_certificate)
    except ValueError:  # of the JSON, of the model, or of the certificate
        return None
    if annotation.version != PVC_ANNOTATION.version:
        return None
    sound = annotation.lineage and annotation.lineage == sorted({*annotation.lineage})
    numbers = (
        *annotation.lineage,
        annotation.next_generation or 0,
        annotation.next_node or 0,
        annotation.next_volume or 0,
    )
    return annotation if sound and all(0 <= number <= GREATEST_NUMBER for number in numbers) else None


def write_annotation(annotation: VolumeAnnotation) -> str:
    """The annotation as JSON."""
    return annotation.model_dump_json(by_alias=True, exclude_none=True)
