"""Models the two parts of AKS virtual nodes that cannot run here: the policy generator and the container runtime.

`generate` follows the source of `az confcom acipolicygen --virtual-node-yaml`. It omits the pause container, the signed
fragment that allows Azure's sidecars, workload identity, and the rules for variables that `lifetime` never sends.

The runtime of virtual nodes is not public. `lifetime` applies every setting of the pod as a kubelet and containerd do,
and takes the mounts' sources and options from what the generator expects. It omits the standard mounts such as /proc.
Images are not pulled: both models derive the layers from the image reference.
"""

import hashlib
import json
import re
import signal

IMAGE_ENV = ["PATH=/usr/local/bin:/usr/bin:/bin"]
IMAGE_WORKING_DIR = "/"

_CAPABILITIES = {
    f"CAP_{name}"
    for name in (
        *("CHOWN", "DAC_OVERRIDE", "FSETID", "FOWNER", "MKNOD", "NET_RAW", "SETGID", "SETUID", "SETFCAP", "SETPCAP"),
        *("NET_BIND_SERVICE", "SYS_CHROOT", "KILL", "AUDIT_WRITE"),
    )
}
_VOLUMES = "/tmp/atlas/emptydir"
_READ_ONLY_TYPES = {"configMap", "secret", "downwardAPI", "projected"}
_TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount"
_KUBELET_FILES = ("/etc/hosts", "/etc/hostname", "/etc/resolv.conf")
_TERMINATION_LOG = "/dev/termination-log"
_THIM = re.compile(r"===VIRTUALNODE2\.CC\.THIM\..+===")
_INJECTED = ("HOSTNAME=.+", "(?i)(FABRIC)_.+=.+", "[A-Z0-9_]+_SERVICE_HOST=.+", "[A-Z0-9_]+_PORT=.+")
_ENFORCEMENT_POINTS = (
    *("mount_device", "mount_overlay", "create_container", "exec_in_container", "exec_external"),
    *("shutdown_container", "signal_container_process"),
)


def generate(pod):
    """Return the Rego policy for a pod manifest, without debug mode and with `--approve-wildcards`."""
    values = {
        "api_version": "0.10.0",
        "framework_version": "0.2.3",
        "fragments": [],
        "containers": [_rule(pod["spec"], one) for one in _containers(pod)],
        "allow_environment_variable_dropping": True,
        "allow_capability_dropping": True,
    }
    return "\n".join(
        [
            "package policy",
            *(f"{name} := {json.dumps(value)}" for name, value in values.items()),
            *(f"{name} := data.framework.{name}" for name in _ENFORCEMENT_POINTS),
            'reason := {"errors": data.framework.errors}',
        ]
    )


def _rule(spec, container):
    """The generator ignores `workingDir`, `subPath`, further groups, `RuntimeDefault`, `ALL` and `$(NAME)`."""
    security = spec.get("securityContext", {}) | container.get("securityContext", {})
    assert security.get("seccompProfile", {}).get("type") != "Localhost", "the generator rejects this profile"

    def identity(field):
        known = field in security
        return {"pattern": str(security[field]), "strategy": "id"} if known else {"pattern": "", "strategy": "any"}

    variables = {one["name"]: one["value"] for one in container.get("env", ()) if "value" in one}
    exact = [*IMAGE_ENV, *(f"{name}={value}" for name, value in variables.items() if not _THIM.fullmatch(value))]
    patterns = [*_INJECTED, *(f"{name}=.*" for name, value in variables.items() if _THIM.fullmatch(value))]
    patterns += [f"{one['name']}=.*" for one in container.get("env", ()) if "valueFrom" in one]
    mounts = _volume_mounts(spec, container) | dict.fromkeys((*_KUBELET_FILES, _TERMINATION_LOG), "rw") | {_TOKEN: "ro"}
    return {
        "layers": _layers(container["image"]),
        "command": container["command"] + container.get("args", []),
        "working_dir": IMAGE_WORKING_DIR,
        "env_rules": [
            {"pattern": pattern, "strategy": strategy, "required": False}
            for strategy, group in (("string", exact), ("re2", patterns))
            for pattern in group
        ],
        "mounts": [_mount(f"sandbox://{_VOLUMES}/.+", path, mode) for path, mode in mounts.items()],
        "exec_processes": [{"command": command, "signals": []} for command in _exec_commands(container)],
        "signals": [],
        "user": {"user_idname": identity("runAsUser"), "group_idnames": [identity("runAsGroup")], "umask": "0022"},
        "capabilities": _capability_sets(_CAPABILITIES - {*security.get("capabilities", {}).get("drop", ())}),
        "seccomp_profile_sha256": "",
        "no_new_privileges": security.get("allowPrivilegeEscalation") is False,
        "allow_elevated": security.get("privileged", False),
        "allow_stdio_access": True,
    }


def lifetime(pod):
    """Return the requests that the pod's VM receives: for each container, its creation, hooks and stop signals."""
    requests = []
    for container in _containers(pod):
        create = _create(pod, container)
        requests += [create, *(execute(create, command) for command in _exec_commands(container))]
        requests += [send_signal(create, signal.SIGTERM), send_signal(create, signal.SIGKILL)]
    return requests


def execute(create, command, kind="exec"):
    """Return the request to run a command in the container that the request `create` created."""
    return {"kind": kind, "container": create["container"], "process": create["process"] | {"args": command}}


def send_signal(create, number):
    """Return the request to signal the first process of the container that the request `create` created."""
    return {"kind": "signal", "container": create["container"], "process": create["process"], "signal": int(number)}


def _create(pod, container):
    spec = pod["spec"]
    security = spec.get("securityContext", {}) | container.get("securityContext", {})
    variables = {}
    for one in container.get("env", ()):
        variables[one["name"]] = _expanded(one["value"], variables) if "value" in one else "resolved"
    injected = {"HOSTNAME": pod["metadata"]["name"], "KUBERNETES_SERVICE_HOST": "192.0.2.1", "Fabric_NodeIPOrFQDN": "n"}
    dropped = {f"CAP_{name}" for name in security.get("capabilities", {}).get("drop", ())}
    mounts = _volume_mounts(spec, container) | dict.fromkeys(_KUBELET_FILES, "rw")
    mounts[container.get("terminationMessagePath", _TERMINATION_LOG)] = "rw"
    if spec.get("automountServiceAccountToken", True):
        mounts[_TOKEN] = "ro"
    groups = [*security.get("supplementalGroups", ()), *([security["fsGroup"]] if "fsGroup" in security else [])]
    filters_calls = security.get("seccompProfile", {}).get("type", "Unconfined") != "Unconfined"
    return {
        "kind": "create",
        "container": container["name"],
        "layers": _layers(container["image"]),
        "process": {
            "args": [_expanded(word, variables) for word in container["command"] + container.get("args", [])],
            "env": IMAGE_ENV + [f"{k}={_THIM.sub('192.0.2.2', v)}" for k, v in (injected | variables).items()],
            "cwd": container.get("workingDir", IMAGE_WORKING_DIR),
            "user": {
                "uid": security.get("runAsUser", 1),
                "gid": security.get("runAsGroup", 0),
                "additionalGids": groups,
            },
            "noNewPrivileges": security.get("allowPrivilegeEscalation") is False,
            "capabilities": _capability_sets(set() if "CAP_ALL" in dropped else _CAPABILITIES - dropped),
        },
        "mounts": [
            _mount(f"{_VOLUMES}/{pod['metadata']['name']}-{index}", path, mode)
            for index, (path, mode) in enumerate(mounts.items())
        ],
        "seccomp": {"defaultAction": "SCMP_ACT_ERRNO"} if filters_calls else None,
    }


def _expanded(text, variables):
    parts = text.split("$$")
    for name, value in variables.items():
        parts = [part.replace(f"$({name})", value) for part in parts]
    return "$".join(parts)


def _containers(pod):
    return pod["spec"].get("initContainers", []) + pod["spec"]["containers"]


def _layers(image):
    return [hashlib.sha256(content.encode()).hexdigest() for content in ("shared base layer", image)]


def _exec_commands(container):
    probes = [container.get(f"{kind}Probe", {}) for kind in ("startup", "readiness", "liveness")]
    return [one["exec"]["command"] for one in (*probes, *container.get("lifecycle", {}).values()) if "exec" in one]


def _volume_mounts(spec, container):
    read_only = {volume["name"] for volume in spec["volumes"] if _READ_ONLY_TYPES & volume.keys()}
    return {
        mount["mountPath"]: "ro" if mount.get("readOnly") or mount["name"] in read_only else "rw"
        for mount in container.get("volumeMounts", ())
    }


def _mount(source, destination, mode):
    return {"type": "bind", "source": source, "destination": destination, "options": ["rbind", "rshared", mode]}


def _capability_sets(names):
    return dict.fromkeys(("bounding", "effective", "permitted"), sorted(names)) | {"inheritable": [], "ambient": []}
