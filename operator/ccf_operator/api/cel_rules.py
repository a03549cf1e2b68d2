"""What may not change, or contradicts itself, in a CCFNetwork: the CEL rules the API server enforces.

Each message says what to write instead. Rules are keyed by their place in the object: `.spec.members[]` is an item of
the members. CEL never sees Python; the same truths that Python needs are in `api.spec`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ccf_operator.api import ccf_settings, pod_settings, spec
from ccf_operator.api.backup_location import BUCKET_PATTERN, ENDPOINT_PATTERN, PREFIX_PATTERN
from ccf_operator.api.backup_schedule import CRON_PATTERN
from ccf_operator.api.references import DATA_KEY_PATTERN, OBJECT_NAME_PATTERN
from ccf_operator.model.durations import DURATION_PATTERN


@dataclass(frozen=True)
class Rule:
    """One CEL rule. Its message is a constant: the estimated cost of making one from the object is beyond the limit."""

    rule: str
    message: str

    def to_schema(self) -> dict[str, Any]:
        """The rule as an item of `x-kubernetes-validations`."""
        return {"rule": self.rule, "message": self.message}


_HOLDS_A_SHARE = "has(m.encryptionPublicKey) && (!has(m.recoveryRole) || m.recoveryRole == 'Participant')"
_IS_OWNER = "has(m.encryptionPublicKey) && has(m.recoveryRole) && m.recoveryRole == 'Owner'"


_MADE = "has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)"
"""Whether the service exists: before, whatever it is to be made of can still be corrected."""


def _fixed(*path: str, message: str) -> Rule:
    """The field at this path, which may be left out, stays as it is once the service exists."""
    *parents, field = path
    new, old = (".".join((root, "spec", *parents)) for root in ("self", "oldSelf"))
    same = f"has({new}.{field}) == has({old}.{field}) && (!has({new}.{field}) || {new}.{field} == {old}.{field})"
    return Rule(f"!({_MADE}) || ({same})", message)


_OCTET = "(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])"
_IPV4 = f"({_OCTET}[.]){{3}}{_OCTET}"
_GROUP = "[0-9a-fA-F]{1,4}"
_IPV6_FULL = f"({_GROUP}:){{6}}({_GROUP}:{_GROUP}|{_IPV4})"
_IPV6_SHORT = f"({_GROUP}(:{_GROUP}){{0,6}})?::(({_GROUP}:){{0,6}}({_GROUP}|{_IPV4}))?"
_USABLE_NAME = f"n.matches('^(dNSName:[-A-Za-z0-9_.*]+|iPAddress:({_IPV4}|{_IPV6_FULL}|{_IPV6_SHORT}))$')"
_NAMES = "spec.certificates.subjectAltNames"
_USABLE_SIZE = "!isQuantity(self.spec.storage.size) || !quantity(self.spec.storage.size).isLessThan(quantity('1Mi'))"


def _for_new_values(valid: str, valid_or_unchanged: str, message: str) -> tuple[Rule, Rule]:
    """Return rules for a check that released CRDs did not have, so that existing objects can still be updated.

    The first rule applies when an object is created, because it has no status then. The second uses `oldSelf`, so it
    applies only to updates. Kubernetes 1.29 has neither validation ratcheting nor `optionalOldSelf` by default.
    """
    return (
        Rule(f"has(self.status) || {valid}", message),
        Rule(valid_or_unchanged, f"{message} (an existing network can keep its current value)"),
    )


def _pem_source(kind: str) -> tuple[Rule, ...]:
    return (
        Rule(
            "has(self.configMapKeyRef) != has(self.value)",
            "write exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and value: <PEM text>",
        ),
        Rule(
            f"!has(self.value) || self.value.contains('-----BEGIN {kind}-----')",
            f"value must be the PEM text itself, with the line -----BEGIN {kind}----- in it; "
            "to name a file of a ConfigMap write configMapKeyRef: {name: <ConfigMap>, key: <key>}",
        ),
    )


LOCATION = Rule(
    "[has(self.s3), has(self.persistentVolumeClaim), has(self.volumeSnapshot)].exists_one(given, given)",
    "write exactly one of s3: {bucket: <bucket>, …}, persistentVolumeClaim: {claimName: <claim>} and "
    "volumeSnapshot: {…}",
)
"""Of where backups are kept."""
LOCATION_CREDENTIALS = Rule(
    "!has(self.s3) || has(self.s3.credentialsSecretRef) != has(self.s3.serviceAccountName)",
    "write exactly one of credentialsSecretRef: {name: <Secret>} and serviceAccountName: <ServiceAccount>, which the "
    "cloud knows",
)
LOCATION_CERTIFICATES = Rule(
    "!has(self.s3) || !has(self.s3.certificateAuthority) || "
    "has(self.s3.certificateAuthority.configMapKeyRef) != has(self.s3.certificateAuthority.secretKeyRef)",
    "write exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and secretKeyRef: {name: <Secret>, key: "
    "<key>}",
)
LOCATION_PREFIX = Rule("!has(self.volumeSnapshot) || !has(self.prefix)", "a VolumeSnapshot has no prefix: leave it out")
LOCATION_RULES = (LOCATION, LOCATION_PREFIX, LOCATION_CREDENTIALS, LOCATION_CERTIFICATES)

_PROFILE = Rule(
    "(self.type == 'Localhost') == has(self.localhostProfile)",
    "write either type: RuntimeDefault alone, or type: Localhost with localhostProfile: <its name on the machines>",
)


RULES: dict[str, tuple[Rule, ...]] = {
    "": (
        Rule(
            "self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
            "metadata.name becomes part of DNS names: write at most 40 lower-case letters, digits and '-', beginning "
            "with a letter and not ending with '-', for example bank or bank-2",
        ),
        *_for_new_values(
            _USABLE_SIZE,
            f"self.spec.storage.size == oldSelf.spec.storage.size || {_USABLE_SIZE}",
            "storage.size is less than 1Mi. The suffix m means thousandths of a byte, and a number without a suffix "
            "means bytes. Use a size such as 500Mi or 10Gi",
        ),
        *_for_new_values(
            f"!has(self.{_NAMES}) || self.{_NAMES}.all(n, {_USABLE_NAME})",
            f"!has(self.{_NAMES}) || self.{_NAMES}.all(n, {_USABLE_NAME} || "
            f"(has(oldSelf.{_NAMES}) && n in oldSelf.{_NAMES}))",
            "certificates.subjectAltNames has an invalid entry. Use iPAddress: with an IP address, such as "
            "iPAddress:192.0.2.7, and dNSName: with one host name, such as dNSName:bank.example",
        ),
        _fixed(
            "recoveryThreshold",
            message="recoveryThreshold is only what the service starts with: put the former value back and change the "
            "threshold by a governance proposal (set_recovery_threshold)",
        ),
        _fixed(
            "members",
            message="members are only those the service starts with: put the former list back and change the "
            "consortium by a governance proposal (set_member, remove_member)",
        ),
        _fixed(
            "constitution",
            message="the constitution here is only what the service starts with: put the former one back and change "
            "it by a governance proposal (set_constitution)",
        ),
        _fixed(
            "serviceSubjectName",
            message="serviceSubjectName is only what the service starts with, and nothing changes it later: put the "
            "former value back",
        ),
        _fixed(
            "coseSignatures",
            message="coseSignatures are only what the service starts with, and nothing changes them later: put the "
            "former value back",
        ),
        _fixed(
            "serviceConfiguration",
            message="serviceConfiguration is only what the service starts with, and nothing changes it later: put the "
            "former values back",
        ),
        _fixed(
            "storage",
            "accessMode",
            message="accessMode cannot change once the service exists: put the former value back",
        ),
        Rule(
            f"!({_MADE}) || !quantity(self.spec.storage.size).isLessThan(quantity(oldSelf.spec.storage.size))",
            "volumes can grow but never shrink: put the former storage.size back, or write a greater one",
        ),
        Rule(
            "!has(oldSelf.status) || !has(oldSelf.status.runAsUser) || "
            "self.spec.pods.runAsUser in [oldSelf.spec.pods.runAsUser, oldSelf.status.runAsUser]",
            "runAsUser cannot change once the service exists, for nobody else can read what its nodes have written: "
            "write what status.runAsUser says",
        ),
    ),
    ".spec": (
        Rule(
            f"self.members.exists(m, ({_HOLDS_A_SHARE}) || ({_IS_OWNER}))",
            "no member could ever recover the service, and CCF would not open it: give at least one member an "
            "encryptionPublicKey (and not the recoveryRole NonParticipant)",
        ),
        Rule(
            f"!has(self.recoveryThreshold) || self.recoveryThreshold <= self.members.filter(m, {_HOLDS_A_SHARE}).size()"
            f" || (self.recoveryThreshold == 1 && self.members.exists(m, {_IS_OWNER}))",
            "recoveryThreshold is more than the members who hold a recovery share: lower it, or give more members an "
            "encryptionPublicKey",
        ),
        *(
            Rule(
                f"!has(self.serviceConfiguration) || !has(self.serviceConfiguration.{longest}) || "
                f"self.certificates.{days} <= self.serviceConfiguration.{longest}",
                f"certificates.{days} is more than serviceConfiguration.{longest} allows: lower it, or allow more",
            )
            for days, longest in (
                ("nodeValidityDays", "maximumNodeCertificateValidityDays"),
                ("serviceValidityDays", "maximumServiceCertificateValidityDays"),
            )
        ),
    ),
    ".spec.members[]": (
        Rule(
            "!has(self.recoveryRole) || self.recoveryRole == 'NonParticipant' || has(self.encryptionPublicKey)",
            "a member who takes part in recovery needs a key for its recovery share: add encryptionPublicKey or "
            "leave recoveryRole out",
        ),
    ),
    ".spec.restore": (
        Rule(
            "!has(self.source.volumeSnapshot) || !has(self.backup)",
            "a VolumeSnapshot holds one backup: name it in source.volumeSnapshot, and leave backup out",
        ),
    ),
    ".spec.restore.source": LOCATION_RULES,
    ".spec.members[].certificate": _pem_source("CERTIFICATE"),
    ".spec.members[].encryptionPublicKey": _pem_source("PUBLIC KEY"),
    ".spec.clientInterface": (
        Rule(
            "(has(self.maxOpenSessionsHard) ? self.maxOpenSessionsHard : 1010) > "
            "(has(self.maxOpenSessionsSoft) ? self.maxOpenSessionsSoft : 1000)",
            "maxOpenSessionsHard must be greater than maxOpenSessionsSoft, or CCF does not start: write both, for "
            "example maxOpenSessionsSoft: 2000, maxOpenSessionsHard: 2010",
        ),
    ),
    ".spec.storage": (
        Rule(
            "self.retention != 'KeepLineages' || "
            "(duration(self.scrubInterval) > duration('0s') && self.accessMode != 'ReadWriteOncePod')",
            "only scrubbing removes anything, and there is none with scrubInterval: 0s or accessMode: "
            "ReadWriteOncePod: write retention: KeepAll, or have the volumes scrubbed",
        ),
    ),
    ".spec.pods": (
        Rule(
            "!has(self.labels) || !self.labels.exists(k, k.startsWith('ccf.dev/') || k == 'app.kubernetes.io/name' || "
            "k == 'app.kubernetes.io/managed-by')",
            "labels that begin with ccf.dev/, app.kubernetes.io/name and app.kubernetes.io/managed-by are the "
            "operator's, which finds its pods by them: choose a key of your own, for example example.com/team",
        ),
        Rule(
            "!has(self.annotations) || !self.annotations.exists(k, k.startsWith('ccf.dev/'))",
            "annotations that begin with ccf.dev/ are the operator's: choose a key of your own, for example "
            "example.com/team",
        ),
    ),
    ".spec.pods.securityContext": (
        Rule(
            "!has(self.runAsUser) && !has(self.runAsGroup) && !has(self.fsGroup) && !has(self.runAsNonRoot)",
            "leave runAsUser, runAsGroup, fsGroup and runAsNonRoot out: every pod must read what the others have "
            "written, so all have one id for user and group, never root's; write it in pods.runAsUser",
        ),
        Rule(
            "!has(self.supplementalGroups) && !has(self.seLinuxOptions)",
            "write supplementalGroups and seLinuxOptions beside securityContext: pods.supplementalGroups, "
            "pods.seLinuxOptions",
        ),
    ),
    ".spec.pods.securityContext.seccompProfile": (_PROFILE,),
    ".spec.pods.securityContext.appArmorProfile": (_PROFILE,),
    ".spec.consensus": (
        Rule(
            "duration(self.messageTimeout) > duration('0s') && "
            "duration(self.electionTimeout) > duration(self.messageTimeout)",
            "electionTimeout must be longer than messageTimeout, or nodes stand for election between two messages of "
            "a healthy primary; write for example messageTimeout: 100ms, electionTimeout: 5000ms",
        ),
    ),
}
"""Every rule, by its place."""

PATTERNS: dict[str, str] = {
    CRON_PATTERN: "write five fields as in a crontab, for example 0 * * * *",
    PREFIX_PATTERN: "write a path without a slash at its ends, for example prod/bank",
    ENDPOINT_PATTERN: "write a URL without a path, for example https://s3.example:9000",
    BUCKET_PATTERN: "write the name of a bucket: lower-case letters, digits, '-' and '.'",
    DURATION_PATTERN: "write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms",
    spec.QUANTITY_PATTERN: "write an amount with its unit, for example 10Gi",
    ccf_settings.DATA_SIZE_PATTERN: "write a whole number with its unit, B, KB, MB or GB, for example 5MB",
    OBJECT_NAME_PATTERN: "write the name of an object: lower-case letters, digits, '-' and '.'",
    spec.ALTERNATIVE_NAME_PATTERN: "write a kind and a name, for example dNSName:bank.example or iPAddress:192.0.2.7",
    spec.SUBJECT_NAME_PATTERN: "write a subject that begins with CN=, for example CN=Bank",
    DATA_KEY_PATTERN: "write a key of the object, for example alice_cert.pem",
    spec.MEMBER_NAME_PATTERN: "write a name of lower-case letters, digits and '-', for example alice or bank-of-bob",
    pod_settings.SELINUX_LEVEL_PATTERN: "write a level such as s0:c123,c456",
    spec.VARIABLE_NAME_PATTERN: "write the name of a variable: letters, digits, '_', '-' and '.', no digit first",
    spec.CCF_VERSION_PATTERN: "write a version as CCF's releases are called, for example 7.0.22 or 7.0.0-rc1",
    spec.IMAGE_PATTERN: "write an image reference without spaces, for example registry.example/ccf-app:7.0.0",
}
"""What to say of a text that does not match: the API server itself would only show the pattern."""


def matching(pattern: str) -> Rule:
    """The rule that stands for a pattern of the models."""
    return Rule(f"self.matches(r'{pattern}')", PATTERNS[pattern])
