"""The part of a CCFNetwork's spec that says how the pods of its nodes are run."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated, Any, Literal

from pydantic import Field, StringConstraints, field_validator

from ccf_operator.api.base import ApiModel
from ccf_operator.api.references import ObjectName

DEFAULT_REQUESTS: dict[str, int | str] = {"cpu": "100m", "memory": "256Mi"}
"""What a CCF container asks for where the spec says nothing; never zero, so that nodes are not the first evicted.

It covers a recovery of a gigabyte from snapshots: 173 MB with entries of 20 KB (docs/performance.md), 235 MB with
entries of 8 KB (CCF facts §14.5). It does not cover one without: 294 MB, and up to the ledger's size more while a
joiner copies it. The API server writes it into each spec, so another default would replace the nodes of every network.
"""

SELINUX_LEVEL_PATTERN = r"^s[0-9]+(:c[0-9]+([,.]c[0-9]+)*)?$"


class Spread(StrEnum):
    """Whether nodes must, or only should, be apart."""

    REQUIRED = "Required"
    PREFERRED = "Preferred"


def _resources_schema(schema: dict[str, Any]) -> None:
    quantities = {
        "type": "object",
        "maxProperties": 32,
        "additionalProperties": {"anyOf": [{"type": "integer"}, {"type": "string", "maxLength": 32}]},
    }
    schema["properties"] = {
        "limits": {**quantities, "description": "The most it may use."},
        "requests": {**quantities, "description": "What is kept free for it.", "default": dict(DEFAULT_REQUESTS)},
    }
    del schema["additionalProperties"]


def _tolerations_schema(schema: dict[str, Any]) -> None:
    text = {"type": "string"}
    schema["items"] = {
        "type": "object",
        "description": "A toleration, as in a Pod.",
        "properties": {
            "key": {**text, "description": "Key of the taint; absent with operator Exists: every taint."},
            "operator": {"enum": ["Exists", "Equal"], **text, "description": "How the value is compared."},
            "value": {**text, "description": "Value of the taint, with operator Equal."},
            "effect": {
                "enum": ["NoSchedule", "PreferNoSchedule", "NoExecute"],
                **text,
                "description": "Effect of the taint; absent: every effect.",
            },
            "tolerationSeconds": {"type": "integer", "description": "For how long, with effect NoExecute."},
        },
    }


class SELinuxOptions(ApiModel):
    """What a machine with SELinux lets pods do with each other's files."""

    level: Annotated[str, StringConstraints(pattern=SELINUX_LEVEL_PATTERN, max_length=64)] = Field(
        description="The level of all pods of the network, such as `s0:c123,c456`."
    )


class SecurityProfile(ApiModel):
    """A profile that confines the processes of a pod. `Unconfined` is none: pods pass PodSecurity `restricted`."""

    type: Literal["RuntimeDefault", "Localhost"] = Field(
        description="The container runtime's own, or one that is installed on every machine."
    )
    localhost_profile: Annotated[str, StringConstraints(min_length=1, max_length=4095)] | None = Field(
        default=None, description="Which one, with type Localhost."
    )


_IS_RUN_AS_USER = "Refused: `pods.runAsUser` is the user, the group and the owner of the volumes."


class SecurityContext(ApiModel):
    """What is added to the security context of all pods of the network, as in a Pod."""

    seccomp_profile: SecurityProfile | None = Field(default=None, description="Absent: RuntimeDefault.")
    app_armor_profile: SecurityProfile | None = Field(
        default=None, description="Absent: as the machine has it. A machine without AppArmor rejects pods with one."
    )
    supplemental_groups_policy: Literal["Merge", "Strict"] | None = Field(
        default=None, description="Strict: processes are in no group that only the image's `/etc/group` names."
    )
    run_as_user: int | None = Field(default=None, description=_IS_RUN_AS_USER)
    run_as_group: int | None = Field(default=None, description=_IS_RUN_AS_USER)
    fs_group: int | None = Field(default=None, description=_IS_RUN_AS_USER)
    run_as_non_root: bool | None = Field(default=None, description="Refused: no pod ever runs as root.")
    supplemental_groups: list[int] | None = Field(
        default=None, max_length=64, description="Refused: see `pods.supplementalGroups`."
    )
    se_linux_options: dict[str, Any] | None = Field(default=None, description="Refused: see `pods.seLinuxOptions`.")


class TopologySpread(ApiModel):
    """How evenly nodes are spread over what shares the value of a machine's label."""

    topology_key: Annotated[str, StringConstraints(min_length=1, max_length=317)] = Field(
        description="Label of the Kubernetes Nodes. `topology.kubernetes.io/zone` takes the place of zoneSpread."
    )
    max_skew: int = Field(default=1, ge=1, le=9, description="How many more nodes there may be in one than in another.")
    when_unsatisfiable: Literal["DoNotSchedule", "ScheduleAnyway"] = Field(
        default="ScheduleAnyway",
        description="DoNotSchedule: a node waits for its place. Candidates of a recovery follow their volumes in any "
        "case.",
    )


MetadataValue = Annotated[str, StringConstraints(max_length=4096)]

LabelValue = Annotated[str, StringConstraints(max_length=63)]


class Pods(ApiModel):
    """How the pods of the nodes are run."""

    resources: dict[str, dict[str, int | str]] = Field(
        default_factory=lambda: {"requests": dict(DEFAULT_REQUESTS)},
        description="Requests and limits of the container that runs CCF. The default is enough for a gigabyte of "
        "ledger with snapshots; a primary from which a joiner copies all of the ledger needs up to its size more.",
        json_schema_extra=_resources_schema,
    )
    node_selector: dict[str, str] = Field(
        default_factory=dict, description="Labels of the Kubernetes Nodes that may run a node."
    )
    tolerations: list[dict[str, Any]] = Field(
        default_factory=list,
        max_length=64,
        description="Taints that do not keep nodes away, besides those the operator tolerates of itself.",
        json_schema_extra=_tolerations_schema,
    )
    priority_class_name: ObjectName | None = Field(default=None, description="Priority class of the pods.")
    service_account_name: ObjectName | None = Field(
        default=None, description="Service account of the pods; they never get its token."
    )
    run_as_user: int = Field(
        default=1000,
        ge=1,
        le=2_147_483_647,
        description="User and group id that CCF runs as; never root. Fixed once the service exists, for its files are "
        "for that user alone.",
    )
    se_linux_options: SELinuxOptions | None = Field(
        default=None,
        description="Where machines enforce SELinux, a pod can read the volume of another only at the same level, as "
        "scrubbing and the history of joiners need. OpenShift gives all pods of a namespace one level; elsewhere "
        "choose one for each network.",
    )
    labels: dict[str, LabelValue] = Field(
        default_factory=dict,
        max_length=32,
        description="More labels of all pods of the network, for policies and meshes.",
    )
    annotations: dict[str, MetadataValue] = Field(
        default_factory=dict,
        max_length=32,
        description="More annotations of all pods of the network, for meshes and autoscalers, such as "
        '`karpenter.sh/do-not-disrupt: "true"`.',
    )
    runtime_class_name: ObjectName | None = Field(
        default=None, description="Runtime class of the nodes' pods, such as one for confidential containers."
    )
    supplemental_groups: list[Annotated[int, Field(ge=1, le=2_147_483_647)]] = Field(
        default_factory=list,
        max_length=16,
        description="More groups that CCF runs in, such as the one that may open a machine's attestation device.",
    )
    security_context: SecurityContext | None = Field(
        default=None, description="Profiles that policies or confidential runtimes ask for, of all pods of the network."
    )
    topology_spread_constraints: list[TopologySpread] = Field(
        default_factory=list,
        max_length=8,
        description="How nodes are spread, besides hostSpread and zoneSpread.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["topologyKey"]},
    )
    host_spread: Spread = Field(
        default=Spread.REQUIRED, description="Whether two nodes must be, or only should be, on different machines."
    )
    zone_spread: Spread = Field(
        default=Spread.PREFERRED, description="Whether nodes must be, or only should be, spread over zones."
    )

    @field_validator("resources")
    @classmethod
    def _with_requests(cls, given: dict[str, dict[str, int | str]]) -> dict[str, dict[str, int | str]]:
        unknown = given.keys() - {"requests", "limits"}
        if unknown:
            raise ValueError(f"{sorted(unknown)[0]} is neither requests nor limits")
        return given if "requests" in given else {**given, "requests": dict(DEFAULT_REQUESTS)}
