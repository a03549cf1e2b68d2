"""This module holds the CEL rules with which the API server rejects invalid specs and forbidden changes.

Each message explains how to fix the problem. Rules are keyed by field path, where `.spec.members[]` means each item of
that list. The rules run only in the API server, so `api.spec` repeats the checks that the Python code relies on.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ccf_operator.api import (
    backup_location,
    ccf_settings,
    confidential,
    endpoint_patterns,
    exposure,
    object_metadata,
    pod_additions,
    pod_settings,
    spec,
)
from ccf_operator.api.backup_schedule import CRON_PATTERN
from ccf_operator.api.references import DATA_KEY_PATTERN, OBJECT_NAME_PATTERN
from ccf_operator.inputs.security_policy import ANNOTATION
from ccf_operator.model import names
from ccf_operator.model.durations import DURATION_PATTERN


@dataclass(frozen=True)
class Rule:
    """One CEL rule. Its message is constant, because a message expression would exceed the API server's cost limit."""

    rule: str
    message: str

    def to_schema(self) -> dict[str, Any]:
        """Return the rule as an item of `x-kubernetes-validations`."""
        return {"rule": self.rule, "message": self.message}


_HOLDS_A_SHARE = "has(m.encryptionPublicKey) && (!has(m.recoveryRole) || m.recoveryRole == 'Participant')"
_IS_OWNER = "has(m.encryptionPublicKey) && has(m.recoveryRole) && m.recoveryRole == 'Owner'"


_HAS_SERVICE = "has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)"
"""A CEL expression that is true once the service exists. Until then, users can correct its initial settings."""


_WAS_ADOPTED = "has(oldSelf.status.service.adoptedFrom)"
"""True if the service comes from adopted volumes or a backup, so that the spec's initial settings never applied."""

_IS_BEING_ADOPTED = "has(oldSelf.status.adopted)"
"""True until the recovery of an adopted service completes. Governance settings are immutable again afterwards, so that
an accepted edit is not mistaken for a change of the consortium."""

_PVCS = "oldSelf.status.storage"
_SIZE = "quantity(self.spec.storage.size)"


def _immutable(*path: str, unless: str, message: str) -> Rule:
    """Return a rule that makes the optional field at this path immutable once the service exists.

    `unless` is a CEL expression that is true if the old value never took effect.
    """
    *parents, field = path
    new, old = (".".join((root, "spec", *parents)) for root in ("self", "oldSelf"))
    same = f"has({new}.{field}) == has({old}.{field}) && (!has({new}.{field}) || {new}.{field} == {old}.{field})"
    return Rule(f"!({_HAS_SERVICE}) || ({unless}) || ({same})", message)


_OCTET = "(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])"
_IPV4 = f"({_OCTET}[.]){{3}}{_OCTET}"
_GROUP = "[0-9a-fA-F]{1,4}"
_IPV6_FULL = f"({_GROUP}:){{6}}({_GROUP}:{_GROUP}|{_IPV4})"
_IPV6_SHORT = f"({_GROUP}(:{_GROUP}){{0,6}})?::(({_GROUP}:){{0,6}}({_GROUP}|{_IPV4}))?"
_USABLE_NAME = f"n.matches('^(dNSName:[-A-Za-z0-9_.*]+|iPAddress:({_IPV4}|{_IPV6_FULL}|{_IPV6_SHORT}))$')"
_NAMES = "spec.certificates.subjectAltNames"
_USABLE_SIZE = "!isQuantity(self.spec.storage.size) || !quantity(self.spec.storage.size).isLessThan(quantity('1Mi'))"
_TIMEOUT = "spec.clientConnectionTimeout"
_USABLE_TIMEOUT = f"!has(self.{_TIMEOUT}) || self.{_TIMEOUT}.matches('[1-9]')"
"""The smallest unit of a duration is a millisecond, so any digit other than zero gives at least 1ms."""
_SUBJECT = "spec.serviceSubjectName"
_SUBJECT_CHARACTER = "[ -*.0-~-]"
_NAMES_OLDER_VERSION = (
    "has(self.spec.ccfVersion) && self.spec.ccfVersion.matches('^([0-6][.]|7[.]0[.](1?[0-9]|2[0-2])(-|$))')"
)
_USABLE_SUBJECT = (
    f"!has(self.{_SUBJECT}) || has(self.spec.restore) || (has(self.spec.standby) && self.spec.standby) || "
    f"(self.{_SUBJECT}.matches('^CN={_SUBJECT_CHARACTER}{{1,64}}(,{_SUBJECT_CHARACTER}+)*$') && "
    f"!(self.{_SUBJECT}.contains(',') && {_NAMES_OLDER_VERSION}))"
)
"""Only the operator knows the version that an image reports, so it repeats this check in `domain/new_service.py`."""


def _for_new_values(valid: str, valid_or_unchanged: str, message: str) -> tuple[Rule, Rule]:
    """Return rules for a check that released CRDs did not have, so that existing objects can still be updated.

    The first rule applies when an object is created, because it has no status then. The second uses `oldSelf`, so it
    applies only to updates. Kubernetes 1.29 has neither validation ratcheting nor `optionalOldSelf` by default.
    """
    return (
        Rule(f"has(self.status) || {valid}", message),
        Rule(valid_or_unchanged, f"{message} An existing network can keep its current value."),
    )


_IS_AMOUNT = Rule("type(self) == string ? isQuantity(self) : self >= 0", "Use a quantity such as 500m, 2 or 256Mi.")
"""Checks integers, and adds a readable message to the `pattern` that checks strings."""
_IS_SIZE = Rule("type(self) == string ? !self.endsWith('B') : self >= 0", _IS_AMOUNT.message)
"""Explains only units such as GB. `isQuantity` for every volume exceeds the cost budget of Kubernetes 1.30 to 1.33."""


def _request_within_limit(field: str, name: str) -> Rule:
    """Return a rule that a resource's request does not exceed its limit. Each can be an integer or a string."""
    paths = (f"self.requests.{field}", f"self.limits.{field}")
    absent = " || ".join(f"!has({path})" for path in ("self.requests", "self.limits", *paths))
    request, limit = (f"(type({path}) == string ? quantity({path}) : quantity('0').add(int({path})))" for path in paths)
    return Rule(
        f"{absent} || !{request}.isGreaterThan({limit})",
        f"requests.{name} cannot exceed limits.{name}. Lower the request or raise the limit.",
    )


def _pem_source(kind: str) -> tuple[Rule, ...]:
    return (
        Rule(
            "has(self.configMapKeyRef) != has(self.value)",
            "Set exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and value: <PEM text>.",
        ),
        Rule(
            f"!has(self.value) || self.value.contains('-----BEGIN {kind}-----')",
            f"value must be PEM text that contains the line -----BEGIN {kind}-----. "
            "To use a file from a ConfigMap, set configMapKeyRef: {name: <ConfigMap>, key: <key>} instead.",
        ),
    )


def _object_storage_rules(field: str) -> tuple[Rule, ...]:
    store, authority = f"self.{field}", f"self.{field}.certificateAuthority"
    return (
        Rule(
            f"!has({store}) || has({store}.credentialsSecretRef) != has({store}.serviceAccountName)",
            f"Set exactly one of {field}.credentialsSecretRef: {{name: <Secret>}} and, for workload identity, "
            f"{field}.serviceAccountName: <ServiceAccount>.",
        ),
        Rule(
            f"!has({store}) || !has({authority}) || has({authority}.configMapKeyRef) != has({authority}.secretKeyRef)",
            f"In {field}.certificateAuthority, set exactly one of configMapKeyRef: {{name: <ConfigMap>, key: <key>}} "
            "and secretKeyRef: {name: <Secret>, key: <key>}.",
        ),
    )


LOCATION_RULES = (
    Rule(
        "[has(self.s3), has(self.azure), has(self.gcs), has(self.persistentVolumeClaim), has(self.volumeSnapshot)]"
        ".exists_one(given, given)",
        "Set exactly one of s3: {bucket: <bucket>, ...}, azure: {container: <container>, ...}, gcs: {bucket: <bucket>, "
        "...}, persistentVolumeClaim: {claimName: <PVC>} and volumeSnapshot: {...}.",
    ),
    Rule("!has(self.volumeSnapshot) || !has(self.prefix)", "prefix cannot be used with volumeSnapshot. Remove prefix."),
    *_object_storage_rules("s3"),
    *_object_storage_rules("azure"),
    *_object_storage_rules("gcs"),
    Rule(
        "!has(self.azure) || !has(self.azure.serviceAccountName) || has(self.azure.storageAccount)",
        "Workload identity requires the name of the storage account. Set azure.storageAccount.",
    ),
    Rule(
        "!has(self.proxy) || has(self.s3) || has(self.azure) || has(self.gcs)",
        "proxy can be used only with s3, azure or gcs. Remove proxy.",
    ),
)
"""The rules of a backup's destination and of a restore's source."""

_PROFILE = Rule(
    "(self.type == 'Localhost') == has(self.localhostProfile)",
    "localhostProfile is required with type: Localhost and is not allowed with type: RuntimeDefault. It "
    "names a profile that is installed on the Kubernetes nodes.",
)


def _assigns_user(pods: str) -> str:
    return f"(has({pods}.userAssignment) && {pods}.userAssignment == 'Platform')"


def _is_load_balancer(service: str) -> str:
    return f"(has({service}.type) && {service}.type == 'LoadBalancer')"


_RESERVED_LABELS = Rule(
    "!has(self.labels) || !self.labels.exists(k, k.startsWith('ccf.dev/') || k == 'app.kubernetes.io/name' || "
    "k == 'app.kubernetes.io/managed-by')",
    "The labels app.kubernetes.io/name and app.kubernetes.io/managed-by, and labels with the prefix ccf.dev/, are "
    "reserved. The operator uses them to find its pods. Use another key, such as example.com/team.",
)
_RESERVED_ANNOTATIONS = Rule(
    "!has(self.annotations) || !self.annotations.exists(k, k.startsWith('ccf.dev/'))",
    "Annotations with the prefix ccf.dev/ are reserved for the operator. Use another key, such as example.com/team.",
)


def _valid_keys(field: str, key: str) -> Rule:
    """Return the rule that Kubernetes accepts every key of a map. `key` is a CEL expression of the key `k`."""
    return Rule(
        f"!has(self.{field}) || "
        f"self.{field}.all(k, k.indexOf('/') <= 253 && {key}.matches(r'{exposure.QUALIFIED_NAME_PATTERN}'))",
        f"{field} has an invalid key. Use a name of at most 63 letters, digits, '-', '_' and '.', with an optional "
        "DNS prefix, such as example.com/team.",
    )


_OBJECT_METADATA_RULES = (
    _RESERVED_LABELS,
    _RESERVED_ANNOTATIONS,
    _valid_keys("labels", "k"),
    _valid_keys("annotations", "k.lowerAscii()"),
    Rule(
        f"!has(self.annotations) || !self.annotations.exists(k, k.startsWith('{object_metadata.VIRTUAL_NODE_PREFIX}'))",
        f"Annotations that start with {object_metadata.VIRTUAL_NODE_PREFIX} change how a confidential pod runs. Set "
        "them in pods.annotations.",
    ),
)

_SERVICE_RULES = (
    _RESERVED_ANNOTATIONS,
    Rule(
        "!has(self.annotations) || "
        f"self.annotations.all(k, k.lowerAscii().matches(r'{exposure.QUALIFIED_NAME_PATTERN}'))",
        "annotations has an invalid key. Use a name of at most 63 letters, digits, '-', '_' and '.', with an optional "
        "DNS prefix, such as example.com/team.",
    ),
    Rule(
        f"{_is_load_balancer('self')} || (!has(self.loadBalancerSourceRanges) && !has(self.loadBalancerClass))",
        "loadBalancerSourceRanges and loadBalancerClass require type: LoadBalancer. Set that type, or remove them.",
    ),
    Rule(
        "!has(self.externalTrafficPolicy) || (has(self.type) && self.type != 'ClusterIP')",
        "externalTrafficPolicy requires type: NodePort or type: LoadBalancer. Set one of these types, or remove it.",
    ),
    Rule(
        f"!{_is_load_balancer('self')} || !{_is_load_balancer('oldSelf')} || "
        "(has(self.loadBalancerClass) == has(oldSelf.loadBalancerClass) && "
        "(!has(self.loadBalancerClass) || self.loadBalancerClass == oldSelf.loadBalancerClass))",
        "Kubernetes cannot change the loadBalancerClass of a load balancer. First set type: ClusterIP, and wait until "
        "the Service has that type.",
    ),
)

_DENIED = "the security policy would deny the node pods"
_NOT_WITH_CONFIDENTIAL = (
    ("pods.runtimeClassName", "!has(self.pods.runtimeClassName)", "the platform provides the runtime"),
    (
        "pods.supplementalGroups",
        "!has(self.pods.supplementalGroups) || self.pods.supplementalGroups.size() == 0",
        _DENIED,
    ),
    (
        "pods.securityContext.seccompProfile",
        "!has(self.pods.securityContext) || !has(self.pods.securityContext.seccompProfile)",
        _DENIED,
    ),
    ("pods.userAssignment: Platform", f"!{_assigns_user('self.pods')}", "the security policy names the user"),
    (
        f"The annotation {ANNOTATION}",
        f"!has(self.pods.annotations) || !('{ANNOTATION}' in self.pods.annotations)",
        "confidential.securityPolicy provides the policy",
    ),
)
"""The settings that conflict with `confidential`: the name, a CEL expression that it is unused, and the reason."""


_SESSION_LIMITS = Rule(
    "(has(self.maxOpenSessionsHard) ? self.maxOpenSessionsHard : 1010) > "
    "(has(self.maxOpenSessionsSoft) ? self.maxOpenSessionsSoft : 1000)",
    "maxOpenSessionsHard must be greater than maxOpenSessionsSoft, or CCF does not start. Set both, for "
    "example maxOpenSessionsSoft: 2000 and maxOpenSessionsHard: 2010.",
)


def _resource_rules(path: str) -> dict[str, tuple[Rule, ...]]:
    kinds = ("cpu", "memory", "ephemeral-storage")
    return {
        path: tuple(_request_within_limit(name.replace("-", "__dash__"), name) for name in kinds),
        **{f"{path}.{side}.{name}": (_IS_AMOUNT,) for side in ("requests", "limits") for name in kinds},
    }


def _reserved(*values: str | int) -> tuple[Rule]:
    listed = ", ".join(map(str, values))
    return (Rule(f"!(self in {list(values)})", f"Use another value. The operator reserves {listed}."),)


def _either(first: str, second: str) -> tuple[Rule]:
    return (Rule(f"has(self.{first}) != has(self.{second})", f"Set exactly one of {first} and {second}."),)


def _all(items: str, item: str, condition: str) -> str:
    """Return a CEL expression that each item of an optional list meets a condition."""
    return f"(!has({items}) || {items}.all({item}, {condition}))"


def _all_endpoints(condition: str) -> str:
    return _all("self.spec.extraInterfaces", "i", _all("i.acceptedEndpoints", "p", condition))


_USABLE_PATTERN = f"p.matches(r'^{endpoint_patterns.SYNTAX}$') && !p.matches(r'{endpoint_patterns.ONLY_RE2}')"
_STORED_PATTERN = (
    "has(oldSelf.spec.extraInterfaces) && "
    "oldSelf.spec.extraInterfaces.exists(o, has(o.acceptedEndpoints) && p in o.acceptedEndpoints)"
)
_IS_DECLARED = "has(self.volumes) && self.volumes.exists(v, v.name == m.name)"
_ONLY_IN_ONE_SIDECAR = (
    "self.exists_one(t, has(t.ports) && t.ports.exists(q, q.name == p.name || q.containerPort == p.containerPort))"
)
_NOT_OF_AN_INTERFACE = _all("self.extraInterfaces", "i", "i.name != p.name && i.port != p.containerPort")
_UNIQUE_PORTS = "Give each port of the sidecars and of extraInterfaces its own name and number."
_OWN_PORT_NAMES = _reserved("client", "operator", "node", "join", "progress")
_OWN_PORTS = _reserved(
    names.CLIENT_PORT, names.NODE_PORT, names.STAGE_PORT, names.HISTORY_PORT, names.OPERATOR_PORT, names.JOIN_PORT
)

_ADDITION_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec.env[]": _either("value", "valueFrom"),
    ".spec.env[].valueFrom": _either("secretKeyRef", "fieldRef"),
    ".spec.pods.sidecars": (Rule(f"self.all(s, {_all('s.ports', 'p', _ONLY_IN_ONE_SIDECAR)})", _UNIQUE_PORTS),),
    ".spec.pods.sidecars[].name": _reserved("ccf", "stage", "sync", "sender", "scanner"),
    ".spec.pods.sidecars[].env[]": _either("value", "valueFrom"),
    ".spec.pods.sidecars[].env[].valueFrom": _either("secretKeyRef", "fieldRef"),
    ".spec.pods.sidecars[].ports[].name": _OWN_PORT_NAMES,
    ".spec.pods.sidecars[].ports[].containerPort": _OWN_PORTS,
    **_resource_rules(".spec.pods.sidecars[].resources"),
    ".spec.pods.volumes[]": (
        Rule(
            "[has(self.configMap), has(self.secret), has(self.emptyDir)].exists_one(given, given)",
            "Set exactly one of configMap, secret and emptyDir. Other volume types could reach a ledger.",
        ),
    ),
    ".spec.pods.volumes[].name": _reserved("ledger", "config", "work"),
    ".spec.pods.volumes[].emptyDir.sizeLimit": (_IS_SIZE,),
    ".spec.pods.volumeMounts[].mountPath": (
        Rule(
            "!self.matches('^/(ledger|config|work|dev|proc|sys)(/|$)')",
            "Use a path outside /ledger, /config, /work, /dev, /proc and /sys.",
        ),
    ),
    ".spec.extraInterfaces": (Rule("self.all(i, self.exists_one(j, j.port == i.port))", _UNIQUE_PORTS),),
    ".spec.extraInterfaces[]": (_SESSION_LIMITS,),
    ".spec.extraInterfaces[].name": _OWN_PORT_NAMES,
    ".spec.extraInterfaces[].port": _OWN_PORTS,
    ".spec.extraInterfaces[].acceptedEndpoints[]": (
        # `matches` fails for an invalid expression. CCF does not know RE2's flags and named groups.
        Rule(
            "''.matches(self) in [true, false] && !self.matches('[(][?][^:]')",
            "Use a regular expression without flags, named groups or lookaheads, such as /node/.*.",
        ),
    ),
    ".spec.nodeData": (
        Rule(
            " && ".join(f"!has(self.{key})" for key in spec.OWN_NODE_DATA),
            "The operator sets name, volume and generation. Use other keys.",
        ),
    ),
}


RULES: dict[str, tuple[Rule, ...]] = {
    "": (
        Rule(
            "self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
            "metadata.name is used in DNS names. Use at most 40 lower-case letters, digits and '-', such as bank or "
            "bank-2. The name must start with a letter and must not end with '-'.",
        ),
        *_for_new_values(
            _USABLE_SIZE,
            f"self.spec.storage.size == oldSelf.spec.storage.size || {_USABLE_SIZE}",
            "storage.size is less than 1Mi. The suffix m means thousandths of a byte, and a number without a suffix "
            "means bytes. Use a size such as 500Mi or 10Gi.",
        ),
        *_for_new_values(
            f"!has(self.{_NAMES}) || self.{_NAMES}.all(n, {_USABLE_NAME})",
            f"!has(self.{_NAMES}) || self.{_NAMES}.all(n, {_USABLE_NAME} || "
            f"(has(oldSelf.{_NAMES}) && n in oldSelf.{_NAMES}))",
            "certificates.subjectAltNames has an invalid entry. Use iPAddress: with an IP address, such as "
            "iPAddress:192.0.2.7, or dNSName: with one host name, such as dNSName:bank.example.",
        ),
        *_for_new_values(
            _all_endpoints(_USABLE_PATTERN),
            _all_endpoints(f"({_STORED_PATTERN}) || ({_USABLE_PATTERN})"),
            f"extraInterfaces has a pattern in acceptedEndpoints that CCF cannot use. {endpoint_patterns.FIX}",
        ),
        *_for_new_values(
            _USABLE_TIMEOUT,
            f"{_USABLE_TIMEOUT} || (has(oldSelf.{_TIMEOUT}) && self.{_TIMEOUT} == oldSelf.{_TIMEOUT})",
            "clientConnectionTimeout must be at least 1ms. Use a value such as 2s, or remove the field.",
        ),
        *_for_new_values(
            _USABLE_SUBJECT,
            f"{_USABLE_SUBJECT} || (has(oldSelf.{_SUBJECT}) && self.{_SUBJECT} == oldSelf.{_SUBJECT})",
            "CCF could not renew or recover a service with this serviceSubjectName. Use a name such as CN=Bank, with "
            "up to 64 ASCII characters and without '/' or '+'. A name with a comma requires CCF 7.0.23 or later. If "
            "the service already exists on kept volumes, remove the field.",
        ),
        _immutable(
            "recoveryThreshold",
            unless=_IS_BEING_ADOPTED,
            message="recoveryThreshold cannot be changed after the service is created. Restore the previous value. "
            "To change the threshold, submit a set_recovery_threshold governance proposal.",
        ),
        _immutable(
            "members",
            unless=_IS_BEING_ADOPTED,
            message="members cannot be changed after the service is created. Restore the previous list. To change "
            "the members, submit a set_member or remove_member governance proposal.",
        ),
        _immutable(
            "constitution",
            unless=_IS_BEING_ADOPTED,
            message="constitution cannot be changed after the service is created. Restore the previous value. To "
            "change the constitution, submit a set_constitution governance proposal.",
        ),
        _immutable(
            "serviceSubjectName",
            unless=_WAS_ADOPTED,
            message="serviceSubjectName cannot be changed after the service is created. Restore the previous value.",
        ),
        _immutable(
            "coseSignatures",
            unless=_WAS_ADOPTED,
            message="coseSignatures cannot be changed after the service is created. Restore the previous value.",
        ),
        _immutable(
            "serviceConfiguration",
            unless=_WAS_ADOPTED,
            message="serviceConfiguration cannot be changed after the service is created. Restore the previous values.",
        ),
        Rule(
            f"!({_HAS_SERVICE}) || {_IS_BEING_ADOPTED} || has(self.spec.confidential) == has(oldSelf.spec.confidential)"
            " || (!has(self.spec.confidential) && !has(oldSelf.status.service.openedAt))",
            "confidential cannot be added after the service is created, or removed after it is opened, because "
            "ordinary nodes would then share the ledger's secrets with confidential ones. Create a new network.",
        ),
        _immutable(
            "storage",
            "accessMode",
            unless=f"has({_PVCS}) && has({_PVCS}.accessMode) && self.spec.storage.accessMode == {_PVCS}.accessMode",
            message="storage.accessMode cannot be changed after the service is created, except to the mode that all "
            "PVCs have. Restore the previous value, or use status.storage.accessMode.",
        ),
        Rule(
            f"!({_HAS_SERVICE}) || !{_SIZE}.isLessThan(quantity(oldSelf.spec.storage.size)) || "
            f"(has({_PVCS}) && !{_SIZE}.isLessThan(quantity({_PVCS}.minimumSize)))",
            "storage.size cannot be less than what the PVCs have, because volumes cannot shrink. Use at least "
            "status.storage.minimumSize. If the status lacks that field, check that the operator is running.",
        ),
        Rule(
            "!has(oldSelf.status) || !has(oldSelf.status.runAsUser) || "
            "self.spec.pods.runAsUser in [oldSelf.spec.pods.runAsUser, oldSelf.status.runAsUser]",
            "pods.runAsUser cannot be changed after the service is created, because no other user can read the "
            "ledger files. Use the value of status.runAsUser.",
        ),
        Rule(
            "!has(oldSelf.status) || !has(oldSelf.status.runAsUser) || "
            f"{_assigns_user('self.spec.pods')} == {_assigns_user('oldSelf.spec.pods')} || "
            f"(!{_assigns_user('self.spec.pods')} && self.spec.pods.runAsUser == oldSelf.status.runAsUser)",
            "After the service is created, pods.userAssignment can change only to Fixed, because no other user can "
            "read the ledger files. Also set pods.runAsUser to the value of status.runAsUser.",
        ),
        Rule(
            "has(self.spec.restore) || !has(oldSelf.spec.restore) || !has(oldSelf.status) || "
            "!has(oldSelf.status.orphanedVolumes) || !oldSelf.status.orphanedVolumes.volumes.exists(v, has(v.backup))",
            "restore cannot be removed while a restored volume awaits your decision. First adopt the volume, or "
            "ignore it to start an empty service.",
        ),
    ),
    ".spec": (
        Rule(
            "has(self.restoreDrill) ? has(oldSelf.restoreDrill) && self.restoreDrill == oldSelf.restoreDrill "
            ": !has(oldSelf.restoreDrill)",
            "restoreDrill cannot be added, changed or removed. Create a new network.",
        ),
        Rule(
            "!has(self.restoreDrill) || !(has(self.restore) || (has(self.standby) && self.standby) || "
            "has(self.governance.operatorMember) || has(self.services) || has(self.dnsSuffix) || "
            "(has(self.certificates.subjectAltNames) && size(self.certificates.subjectAltNames) > 0) || "
            "(has(self.pods.sidecars) && size(self.pods.sidecars) > 0))",
            "restoreDrill cannot be used with restore, standby, governance.operatorMember, services, dnsSuffix, "
            "certificates.subjectAltNames or pods.sidecars. Remove them.",
        ),
        Rule(_all("self.pods.sidecars", "s", _all("s.ports", "p", _NOT_OF_AN_INTERFACE)), _UNIQUE_PORTS),
        *(
            Rule(
                f"!has(self.confidential) || {allowed}",
                f"{field} cannot be used with confidential, because {why}. Remove it.",
            )
            for field, allowed, why in _NOT_WITH_CONFIDENTIAL
        ),
        Rule(
            f"self.members.exists(m, ({_HOLDS_A_SHARE}) || ({_IS_OWNER}))",
            "No member holds a recovery share, so CCF would refuse to open the service. Give at least one member an "
            "encryptionPublicKey, and do not set its recoveryRole to NonParticipant.",
        ),
        Rule(
            f"!has(self.recoveryThreshold) || self.recoveryThreshold <= self.members.filter(m, {_HOLDS_A_SHARE}).size()"
            f" || (self.recoveryThreshold == 1 && self.members.exists(m, {_IS_OWNER}))",
            "recoveryThreshold is greater than the number of members that hold a recovery share. Decrease it, or "
            "give more members an encryptionPublicKey.",
        ),
        *(
            Rule(
                f"!has(self.serviceConfiguration) || !has(self.serviceConfiguration.{longest}) || "
                f"self.certificates.{days} <= self.serviceConfiguration.{longest}",
                f"certificates.{days} exceeds serviceConfiguration.{longest}. Lower it, or raise the limit.",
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
            "A member that takes part in recovery needs a key to encrypt its recovery share. Add "
            "encryptionPublicKey, or remove recoveryRole.",
        ),
    ),
    ".spec.restore": (
        Rule(
            "!has(self.source.volumeSnapshot) || !has(self.backup)",
            "backup cannot be used with source.volumeSnapshot, because a VolumeSnapshot holds only one backup. "
            "Remove backup.",
        ),
        Rule(
            "!has(self.ifEmpty) || self.ifEmpty != 'Create' || (!has(self.backup) && !has(self.source.volumeSnapshot))",
            "ifEmpty: Create cannot be used with backup or source.volumeSnapshot, because a backup that you name must "
            "exist. Remove ifEmpty.",
        ),
        Rule(
            "!has(self.archive) || (!has(self.backup) && !has(self.source.volumeSnapshot))",
            "archive cannot be used with backup or source.volumeSnapshot. Remove one of them.",
        ),
        Rule(
            "!has(self.ifEmpty) || self.ifEmpty != 'Create' || !has(self.archive) || !has(self.archive.txID)",
            "ifEmpty: Create cannot be used with archive.txID, because that transaction must exist. Remove ifEmpty.",
        ),
    ),
    ".spec.restore.source": LOCATION_RULES,
    ".spec.restoreDrill": (
        Rule("!has(self.ifEmpty)", "ifEmpty cannot be used in a drill, which never creates a service. Remove it."),
        Rule(
            "[has(self.backup), has(self.archive), has(self.source.volumeSnapshot)].filter(it, it).size() <= 1",
            "Set at most one of backup, archive and source.volumeSnapshot.",
        ),
    ),
    ".spec.restoreDrill.source": LOCATION_RULES,
    ".spec.members[].certificate": _pem_source("CERTIFICATE"),
    ".spec.members[].encryptionPublicKey": _pem_source("PUBLIC KEY"),
    ".spec.clientInterface": (_SESSION_LIMITS,),
    ".spec.services.client": _SERVICE_RULES,
    ".spec.services.governance": _SERVICE_RULES,
    ".spec.services.primary": _SERVICE_RULES,
    ".spec.storage": (
        Rule(
            "self.retention != 'KeepLineages' || "
            "(duration(self.scrubInterval) > duration('0s') && self.accessMode != 'ReadWriteOncePod')",
            "retention: KeepLineages requires scrubbing, which is disabled with scrubInterval: 0s or accessMode: "
            "ReadWriteOncePod. Set retention: KeepAll, or enable scrubbing.",
        ),
    ),
    ".spec.recovery.fenceStuckQuorumAfter": (
        Rule("duration(self) >= duration('15s')", "Use at least 15s, such as 2m. To turn this off, remove the field."),
    ),
    ".spec.recovery.standingApproval.outOfService": (
        Rule(
            "duration(self.rpo) >= duration('30s')",
            "rpo must be at least 30s. It must be longer than the time that it takes to detect a failed Kubernetes "
            "node and add the out-of-service taint. For example, set rpo: 10m.",
        ),
    ),
    ".spec.objectMetadata": _OBJECT_METADATA_RULES,
    ".spec.pods": (
        Rule(
            f"{_all('self.volumeMounts', 'm', _IS_DECLARED)} && "
            + _all("self.sidecars", "s", _all("s.volumeMounts", "m", _IS_DECLARED)),
            "Each mount must name a volume in pods.volumes. You cannot mount the operator's volumes.",
        ),
        _RESERVED_LABELS,
        _RESERVED_ANNOTATIONS,
        Rule(
            f"!{_assigns_user('self')} || self.runAsUser == 1000",
            "pods.runAsUser has no effect if pods.userAssignment is Platform. Remove one of them.",
        ),
    ),
    **_resource_rules(".spec.pods.helperResources"),
    **_ADDITION_RULES,
    ".spec.pods.securityContext": (
        Rule(
            "!has(self.runAsUser) && !has(self.runAsGroup) && !has(self.fsGroup) && !has(self.runAsNonRoot)",
            "Remove runAsUser, runAsGroup, fsGroup and runAsNonRoot, and set pods.runAsUser instead. All pods use "
            "that non-root ID as their user and group, so that they can read each other's files.",
        ),
        Rule(
            "!has(self.supplementalGroups) && !has(self.seLinuxOptions)",
            "supplementalGroups and seLinuxOptions are not allowed in securityContext. Set pods.supplementalGroups "
            "and pods.seLinuxOptions instead.",
        ),
    ),
    ".spec.pods.securityContext.seccompProfile": (_PROFILE,),
    ".spec.pods.securityContext.appArmorProfile": (_PROFILE,),
    ".spec.consensus": (
        Rule(
            "duration(self.messageTimeout) > duration('0s') && "
            "duration(self.electionTimeout) > duration(self.messageTimeout)",
            "messageTimeout must be greater than zero, and electionTimeout must be longer than messageTimeout. "
            "Otherwise, nodes start elections while the primary is healthy. For example, set messageTimeout: 100ms "
            "and electionTimeout: 5000ms.",
        ),
    ),
}
"""All rules of a CCFNetwork, by field path."""

PATTERNS: dict[str, str] = {
    CRON_PATTERN: "Use a cron expression with five fields, such as '0 * * * *', or a form such as @daily or @every 6h.",
    backup_location.PREFIX_PATTERN: "Use names of letters, digits, '-', '_' and '.' with one '/' between them, such "
    "as prod/bank. A name cannot begin with '.'.",
    backup_location.ENDPOINT_PATTERN: "Use https://HOST[:PORT] or http://HOST[:PORT], without a login or a path.",
    backup_location.BUCKET_PATTERN: "Use a bucket name of lower-case letters and digits, with '-' and '.' only inside.",
    backup_location.GCS_BUCKET_PATTERN: "Use a bucket name of lower-case letters and digits, with '-', '_' and '.' "
    "only inside, and without gs://.",
    backup_location.GCS_ENDPOINT_PATTERN: "Use https://HOST[:PORT] or http://HOST[:PORT], without a login or a path.",
    backup_location.CONTAINER_PATTERN: "Use a container name of lower-case letters and digits, with single '-' "
    "characters only inside.",
    backup_location.STORAGE_ACCOUNT_PATTERN: "Use only the account's name, which consists of lower-case letters and "
    "digits.",
    backup_location.AZURE_ENDPOINT_PATTERN: "Use a URL with https:// or http:// and without a container or a SAS "
    "token, such as https://myaccount.blob.core.windows.net.",
    backup_location.PROXY_PATTERN: "Use a URL such as http://proxy.example:3128. Put a user name and password in "
    "proxy.credentialsSecretRef.",
    object_metadata.LABEL_VALUE_PATTERN: "Use a label value of letters and digits, with '-', '_' and '.' only inside. "
    "Put other text in an annotation.",
    DURATION_PATTERN: "Use a number with the unit h, m, s or ms, such as 30s, 10m or 500ms.",
    spec.QUANTITY_PATTERN: "Use a Kubernetes quantity, such as 10Gi.",
    ccf_settings.ADDRESS_PATTERN: "Use a lower-case DNS name or an IPv4 address with a port, such as bank.example:443.",
    ccf_settings.DATA_SIZE_PATTERN: "Use an integer with the unit B, KB, MB or GB, such as 5MB.",
    OBJECT_NAME_PATTERN: "Use a name with only lower-case letters, digits, '-' and '.'.",
    spec.ALTERNATIVE_NAME_PATTERN: "Use a type and a value, such as dNSName:bank.example or iPAddress:192.0.2.7.",
    spec.SUBJECT_NAME_PATTERN: "Use a subject name that starts with CN=, such as CN=Bank.",
    DATA_KEY_PATTERN: "Use a valid ConfigMap or Secret key, such as alice_cert.pem.",
    spec.MEMBER_NAME_PATTERN: "Use lower-case letters, digits and '-', such as alice or bank-of-bob.",
    pod_settings.SELINUX_LEVEL_PATTERN: "Use an SELinux level, such as s0:c123,c456.",
    pod_additions.VARIABLE_NAME_PATTERN: "Use letters, digits, '_', '-' and '.'. Do not start the name with a digit.",
    spec.TX_ID_PATTERN: "Use a TxID in the form view.seqno, such as 2.345.",
    spec.CCF_VERSION_PATTERN: "Use a CCF release number, such as 7.0.34.",
    confidential.HOST_DATA_PATTERN: "Use a SHA-256 digest of 64 lower-case hexadecimal digits.",
    spec.DNS_SUFFIX_PATTERN: "Use a lower-case DNS name without a leading or trailing dot, such as ccf.internal.",
    exposure.IPV4_RANGE_PATTERN: "Use an IPv4 range in CIDR notation, such as 192.0.2.0/24 or 192.0.2.7/32.",
    exposure.QUALIFIED_NAME_PATTERN: "Use a name with an optional DNS prefix, such as example.com/internal.",
    pod_additions.NAME_PATTERN: "Use lower-case letters, digits and '-'. Start with a letter.",
    pod_additions.PORT_NAME_PATTERN: "Use lower-case letters, digits and single '-' characters. Start with a letter.",
    pod_additions.MOUNT_PATH_PATTERN: "Use an absolute path without '..' or a trailing slash, such as /etc/app.",
    pod_additions.SUB_PATH_PATTERN: "Use a relative path without '..', such as ca.pem.",
    pod_additions.IMAGE_PATTERN: "Use an image reference without spaces, such as registry.example/ccf-app:7.0.0.",
}
"""The validation message for each pattern. Without these, the API server would show only the regular expression."""


def matching(pattern: str) -> Rule:
    """Return the CEL rule that replaces a pattern of the models in the CRD."""
    return Rule(f"self.matches(r'{pattern}')", PATTERNS[pattern])


BACKUP_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec": (Rule("self == oldSelf", "The spec of a CCFBackup cannot be changed. Create a new CCFBackup instead."),),
    ".spec.destination": LOCATION_RULES,
}

SCHEDULE_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec.network": (
        Rule("self == oldSelf", "The network of a schedule cannot be changed. Create a new CCFBackupSchedule instead."),
    ),
    ".spec.schedule": (
        Rule("!self.contains('TZ=')", "Remove TZ or CRON_TZ from the schedule, and set spec.timeZone instead."),
    ),
    ".spec.timeZone": (
        # getHours fails if the API server does not know the zone. It accepts offsets and local zones, which have no
        # IANA name.
        Rule(
            "!self.contains(':') && !(self in ['Local', 'localtime']) && "
            "timestamp('2000-01-01T00:00:00Z').getHours(self) >= 0",
            "Use the IANA name of a time zone, such as Europe/Berlin or Etc/UTC.",
        ),
    ),
    ".spec.destination": LOCATION_RULES,
}

ARCHIVE_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec": (
        Rule(
            "!has(oldSelf.site) || (has(self.site) && self.site == oldSelf.site)",
            "site cannot be changed or removed, because the other sites know this one by its name. To correct the "
            "name, delete the CCFArchive and create it again.",
        ),
    ),
    ".spec.network": (
        Rule("self == oldSelf", "The network of an archive cannot be changed. Create a new CCFArchive instead."),
    ),
    ".spec.interval": (
        Rule("duration(self) >= duration('500ms') && duration(self) <= duration('1m')", "Use 500ms to 1m."),
    ),
    ".spec.destination": (
        Rule(
            "[has(self.s3), has(self.azure), has(self.gcs)].exists_one(x, x) && !has(self.persistentVolumeClaim)",
            "Set exactly one of s3, azure and gcs. An archive cannot be stored on a persistentVolumeClaim.",
        ),
        *(rule for rule in LOCATION_RULES if "volumeSnapshot" not in rule.rule),
    ),
}

DECISION_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec": (
        Rule("self == oldSelf", "The spec of a CCFRecoveryDecision cannot be changed. Create a new decision instead."),
        Rule(
            "!(self.action in ['Exclude', 'Pin']) || has(self.volume)",
            "The actions Exclude and Pin require a volume. Add volume: <name of the PVC>.",
        ),
        Rule(
            "!has(self.volume) || self.action in ['Exclude', 'Pin', 'Adopt']",
            "Only the actions Exclude, Pin and Adopt accept a volume. Remove volume, or use one of these actions.",
        ),
        Rule(
            "!has(self.stoppedNodes) || self.action == 'Abort'",
            "Only the action Abort accepts stoppedNodes. Remove stoppedNodes, or use that action.",
        ),
        Rule(
            "(self.action == 'Failover') == has(self.fencedSite)",
            "The action Failover requires fencedSite, and no other action accepts it. Fence the site that "
            "status.archive.activeSite names, and then set fencedSite to its name.",
        ),
        Rule(
            "(self.action == 'Switchover') == has(self.toSite)",
            "The action Switchover requires toSite, and no other action accepts it. Set it to the standby's site.",
        ),
    ),
}
