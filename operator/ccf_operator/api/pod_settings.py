"""These models define the fields of a CCFNetwork's spec that configure the pods of its nodes."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated, Any, Literal

from pydantic import Field, StringConstraints, field_validator

from ccf_operator.api.base import ApiModel
from ccf_operator.api.pod_additions import BY_NAME, Sidecar, Volume, VolumeMounts
from ccf_operator.api.references import ObjectName
from ccf_operator.api.resources import ResourceRequirements

DEFAULT_REQUESTS: dict[str, int | str] = {"cpu": "100m", "memory": "256Mi"}
"""The default resource requests of the CCF container. They are not zero, so that nodes are not evicted first.

They cover the recovery of a 1 GB ledger from snapshots, which used 173 MB with 20 KB entries, and 235 MB with 8 KB
entries, on CCF 7.0.0-dev7. They do not cover a recovery without snapshots. That used 294 MB for the replay, and the
primary peaked at 1.8 GB while two joining nodes copied the ledger (CCF facts §14.5).
The API server writes the default into each spec, so changing it would replace the nodes of every network.
"""

SELINUX_LEVEL_PATTERN = r"^s[0-9]+(:c[0-9]+([,.]c[0-9]+)*)?$"


class UserAssignment(StrEnum):
    """Whether the spec or the platform chooses the user ID of the pods."""

    FIXED = "Fixed"
    PLATFORM = "Platform"


class Spread(StrEnum):
    """Whether spreading the nodes is a scheduling requirement or only a preference."""

    REQUIRED = "Required"
    PREFERRED = "Preferred"


def _resources_schema(schema: dict[str, Any]) -> None:
    quantities = {
        "type": "object",
        "maxProperties": 32,
        "additionalProperties": {"anyOf": [{"type": "integer"}, {"type": "string", "maxLength": 32}]},
    }
    schema["properties"] = {
        "limits": {**quantities, "description": "Maximum resources that the container can use."},
        "requests": {**quantities, "description": "Resources to reserve.", "default": dict(DEFAULT_REQUESTS)},
    }
    del schema["additionalProperties"]


def _tolerations_schema(schema: dict[str, Any]) -> None:
    text = {"type": "string"}
    schema["items"] = {
        "type": "object",
        "description": "A toleration, in the same format as in a pod spec.",
        "properties": {
            "key": {**text, "description": "Taint key. Omit it with operator Exists to match all taints."},
            "operator": {"enum": ["Exists", "Equal"], **text, "description": "Exists matches any value."},
            "value": {**text, "description": "Taint value to match if the operator is Equal."},
            "effect": {
                "enum": ["NoSchedule", "PreferNoSchedule", "NoExecute"],
                **text,
                "description": "Taint effect to match. If absent, all effects match.",
            },
            "tolerationSeconds": {"type": "integer", "description": "Seconds to tolerate a NoExecute taint."},
        },
    }


class SELinuxOptions(ApiModel):
    """The SELinux settings that let the pods of a network read each other's files."""

    level: Annotated[str, StringConstraints(pattern=SELINUX_LEVEL_PATTERN, max_length=64)] = Field(
        description="SELinux level of all pods of the network, such as `s0:c123,c456`."
    )


class SecurityProfile(ApiModel):
    """A seccomp or AppArmor profile. `Unconfined` is not allowed, so that pods meet the `restricted` standard."""

    type: Literal["RuntimeDefault", "Localhost"] = Field(
        description="Kind of profile. RuntimeDefault: the container runtime's default profile. Localhost: a profile "
        "that is installed on every Kubernetes node."
    )
    localhost_profile: Annotated[str, StringConstraints(min_length=1, max_length=4095)] | None = Field(
        default=None, description="Name of the profile. Required if type is Localhost, and not allowed otherwise."
    )


_USE_RUN_AS_USER = "Not allowed. Use `pods.runAsUser`, which sets the user, the group and the volume owner."


class SecurityContext(ApiModel):
    """Additional pod security context settings for all pods of the network."""

    seccomp_profile: SecurityProfile | None = Field(
        default=None, description="Seccomp profile of the pods. Defaults to RuntimeDefault."
    )
    app_armor_profile: SecurityProfile | None = Field(
        default=None,
        description="AppArmor profile of the pods. If absent, the Kubernetes node's default applies. A Kubernetes "
        "node without AppArmor rejects pods that set a profile.",
    )
    supplemental_groups_policy: Literal["Merge", "Strict"] | None = Field(
        default=None,
        description="How supplemental groups are determined. Merge adds the groups from the image's `/etc/group`. "
        "Strict does not.",
    )
    run_as_user: int | None = Field(default=None, description=_USE_RUN_AS_USER)
    run_as_group: int | None = Field(default=None, description=_USE_RUN_AS_USER)
    fs_group: int | None = Field(default=None, description=_USE_RUN_AS_USER)
    run_as_non_root: bool | None = Field(default=None, description="Not allowed. The pods never run as root.")
    supplemental_groups: list[int] | None = Field(
        default=None, max_length=64, description="Not allowed. Use `pods.supplementalGroups`."
    )
    se_linux_options: dict[str, Any] | None = Field(default=None, description="Not allowed. Use `pods.seLinuxOptions`.")


class TopologySpread(ApiModel):
    """A constraint that spreads CCF nodes across topology domains, such as racks."""

    topology_key: Annotated[str, StringConstraints(min_length=1, max_length=317)] = Field(
        description="Label of the Kubernetes nodes that defines the topology domains. A constraint for "
        "`topology.kubernetes.io/zone` overrides zoneSpread."
    )
    max_skew: int = Field(
        default=1, ge=1, le=9, description="Maximum difference in the number of CCF nodes between two domains."
    )
    when_unsatisfiable: Literal["DoNotSchedule", "ScheduleAnyway"] = Field(
        default="ScheduleAnyway",
        description="What happens if the constraint cannot be met. DoNotSchedule: the pod stays pending. "
        "ScheduleAnyway: the pod is scheduled. Recovery candidates always run where their volumes are.",
    )


MetadataValue = Annotated[str, StringConstraints(max_length=4096)]

LabelValue = Annotated[str, StringConstraints(max_length=63)]


class Pods(ApiModel):
    """Settings of the pods that run the CCF nodes."""

    resources: dict[str, dict[str, int | str]] = Field(
        default_factory=lambda: {"requests": dict(DEFAULT_REQUESTS)},
        description="Resource requests and limits of the CCF container, which shares them with the `sync` container if "
        "the durability is Periodic. The default is enough for a 1 GB ledger if "
        "nodes start from snapshots. Without snapshots, the primary needs additional memory up to the size of the "
        "ledger for each joining node that copies it. A peak of 1.8 GB was measured with a 1 GB ledger and two "
        "joining nodes.",
        json_schema_extra=_resources_schema,
    )
    helper_resources: ResourceRequirements | None = Field(
        default=None,
        description="Resource requests and limits of the helper pods, which probe images and which verify, copy, back "
        "up and restore ledgers. For each value that you omit, the operator chooses one that fits the namespace's "
        "LimitRanges. A change replaces no node.",
    )
    # With more containers, the kubelet would cut off the end of CCF's termination message.
    sidecars: list[Sidecar] = Field(
        default_factory=list,
        max_length=4,
        description="Additional containers of the node pods. They start after CCF, have its user and restrictions, "
        "are not restarted, and get 2 seconds to stop.",
        json_schema_extra=BY_NAME,
    )
    volumes: list[Volume] = Field(
        default_factory=list,
        max_length=16,
        description="Additional volumes of the node pods.",
        json_schema_extra=BY_NAME,
    )
    volume_mounts: VolumeMounts = Field(default_factory=list, description="Additional mounts of the CCF container.")
    node_selector: dict[str, str] = Field(
        default_factory=dict,
        description="Labels that a Kubernetes node must have to run the pods. With `confidential`, they apply only to "
        "the node pods, and are merged into the default `virtualization: virtualnode2`.",
    )
    tolerations: list[dict[str, Any]] = Field(
        default_factory=list,
        max_length=64,
        description="Tolerations of the pods, in addition to those that the operator adds.",
        json_schema_extra=_tolerations_schema,
    )
    priority_class_name: ObjectName | None = Field(
        default=None, description="PriorityClass of the node pods and the helper pods."
    )
    service_account_name: ObjectName | None = Field(
        default=None,
        description="ServiceAccount of the node pods and the helper pods. Its token is never mounted. The "
        "ServiceAccount of a backup location takes precedence.",
    )
    run_as_user: int = Field(
        default=1000,
        ge=1,
        le=2_147_483_647,
        description="User ID and group ID that CCF runs as. It cannot be root. It cannot be changed after the service "
        "is created, because only this user can read the ledger files.",
    )
    user_assignment: UserAssignment = Field(
        default=UserAssignment.FIXED,
        description="Source of the pods' user ID. Fixed (the default): the pods run as runAsUser. Platform: the pods "
        "set no runAsUser, runAsGroup or fsGroup, and the cluster must assign the same IDs to all of them, as "
        "OpenShift does. After the service is created, you can change only from Platform to Fixed.",
    )
    se_linux_options: SELinuxOptions | None = Field(
        default=None,
        description="SELinux level of the pods. If SELinux is enforced, pods can read each other's volumes only at "
        "the same level. Scrubbing and copying the ledger to joining nodes require this. OpenShift assigns one level "
        "to each namespace. On other clusters, choose a level for each network.",
    )
    labels: dict[str, LabelValue] = Field(
        default_factory=dict,
        max_length=32,
        description="Additional labels for all pods of the network, for example for policies or a service mesh.",
    )
    annotations: dict[str, MetadataValue] = Field(
        default_factory=dict,
        max_length=32,
        description="Additional annotations for all pods of the network, for example for a service mesh or an "
        'autoscaler: `karpenter.sh/do-not-disrupt: "true"`.',
    )
    runtime_class_name: ObjectName | None = Field(
        default=None,
        description="RuntimeClass of the node pods. Some runtimes, such as Kata Containers with `shared_fs=none`, "
        "never write to the volume. The operator therefore checks each node's volume from a pod without this class. "
        "If the ledger is missing, it does not ask the members to open the service, and it stops a rollout.",
    )
    supplemental_groups: list[Annotated[int, Field(ge=1, le=2_147_483_647)]] = Field(
        default_factory=list,
        max_length=16,
        description="Additional group IDs of the CCF process, for example the group that can open the attestation "
        "device.",
    )
    security_context: SecurityContext | None = Field(
        default=None,
        description="Additional security settings for all pods of the network, such as profiles that a policy "
        "requires.",
    )
    topology_spread_constraints: list[TopologySpread] = Field(
        default_factory=list,
        max_length=8,
        description="Constraints that spread the CCF nodes, in addition to hostSpread and zoneSpread.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["topologyKey"]},
    )
    host_spread: Spread = Field(
        default=Spread.REQUIRED,
        description="Whether running each CCF node on a different Kubernetes node is required or only preferred. "
        "With `confidential`, it is always only preferred.",
    )
    zone_spread: Spread = Field(
        default=Spread.PREFERRED,
        description="Whether spreading the CCF nodes across zones is required or only preferred.",
    )
    accepted_zones: int | None = Field(
        default=None,
        ge=1,
        le=9,
        description="Number of zones that is enough for a network that once ran in more. While the nodes run in at "
        "least this many, the operator does not warn about the other zones or wait for them. It then forgets them, "
        "even if you remove this field later. Changing it replaces no node.",
    )

    @field_validator("resources")
    @classmethod
    def _with_requests(cls, given: dict[str, dict[str, int | str]]) -> dict[str, dict[str, int | str]]:
        unknown = given.keys() - {"requests", "limits"}
        if unknown:
            raise ValueError(f"The key {sorted(unknown)[0]} is unknown. Use requests or limits.")
        return given if "requests" in given else {**given, "requests": dict(DEFAULT_REQUESTS)}
