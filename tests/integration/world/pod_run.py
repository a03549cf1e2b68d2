"""Runs one pod's containers in this process: the real `stage` program, and the simulator in place of CCF."""

import asyncio
import json
import shutil
from asyncio.subprocess import PIPE, STDOUT
from base64 import b64decode
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from random import Random
from typing import Any

import httpx

from ccf_operator.backup.__main__ import main as backup_main
from ccf_operator.contract.layout import CCF, SCANNER, SENDER, STAGE, WRITABLE
from ccf_operator.model import labels, names
from ccf_operator.model.labels import Role
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep
from ccf_operator.stage.__main__ import main as stage_main
from integration.world.api import Api, ApiError, Raw
from integration.world.cluster_dns import DOMAIN, ClusterDns
from integration.world.images import command, program
from integration.world.kubelet_events import KubeletEvents
from integration.world.trouble import Trouble
from simulator.config import ConfigError, parse
from simulator.exits import NodeExit, unhandled
from simulator.faults import Faults
from simulator.node import SimulatedNode
from simulator.quote import executable

KILLED = 137


@dataclass
class PodRun:
    """Does a kubelet's work for one pod, from its start to its termination."""

    api: Api
    dns: ClusterDns
    raw: Raw
    address: str
    directory: Path
    """The directory for the pod's files that are not on its volume."""
    volume: Path
    """The directory of the volume that the pod's PVC is bound to."""
    random: Random
    on_process: Callable[[PodRun], None]
    """Called just before the CCF process starts."""
    faults: Faults = field(default_factory=Faults)
    trouble: Trouble = field(default_factory=Trouble)
    node: SimulatedNode | None = None
    reports: bool = True
    """Whether its kubelet reaches the API server."""
    printed: dict[str, str] = field(default_factory=dict)
    """The output of the containers that run as separate processes, by container name."""
    _status_changed: asyncio.Event = field(default_factory=asyncio.Event)
    _deleted: asyncio.Event = field(default_factory=asyncio.Event)
    _status: Raw = field(default_factory=dict)
    _alive: bool = False

    @property
    def name(self) -> str:
        return str(self.raw["metadata"]["name"])

    @property
    def uid(self) -> str:
        return str(self.raw["metadata"]["uid"])

    @property
    def path(self) -> str:
        return f"/api/v1/namespaces/{self.raw['metadata']['namespace']}/pods/{self.name}"

    @property
    def claim(self) -> str:
        """The name of the PVC whose volume the pod writes to."""
        return self.volume.name

    @property
    def running(self) -> bool:
        """Whether the CCF process is running."""
        return self.node is not None and self._alive

    def delete(self) -> None:
        """Signal that the Pod object is being deleted."""
        self._deleted.set()

    def reject(self) -> None:
        """Report the pod as rejected, as a kubelet does if it no longer admits it. Its processes keep running."""
        message = "Pod was rejected: Predicate NodeAffinity failed"
        none = {"initContainerStatuses": None, "containerStatuses": None, "conditions": None}
        self._status = {"phase": "Failed", "reason": "NodeAffinity", "message": message, **none}
        self._status_changed.set()

    async def run(self) -> None:
        """Run the containers until they exit. Then wait for the pod's deletion, and complete it."""
        reporting = asyncio.create_task(self._report())
        try:
            [container, *_] = self.raw["spec"]["containers"]
            if container["name"] in (SCANNER, SENDER):
                await self._run_single(container)
            elif self.raw["metadata"]["labels"].get(labels.ROLE) == Role.PROBE.value:
                await self._run_command(container)
            else:
                await self._mount()
                self._set_status("Pending", stage={"running": {"startedAt": _now()}}, ccf=_WAITING)
                await self._run_containers()
            await self._deleted.wait()
            await self._finish_deletion()
        finally:
            reporting.cancel()
            if self.node is not None:
                self.node.kill()

    async def _mount(self) -> None:
        """Retry the mount until it succeeds or the pod is being deleted. Record an event for each failure."""
        events = KubeletEvents(self.api, self.raw)
        while (why := self.trouble.unmountable) is not None and not self._deleted.is_set():
            self._status = {"phase": "Pending", "hostIP": "192.0.2.1"}
            self._status_changed.set()
            await events.record("FailedMount", f'MountVolume.SetUp failed for volume "ledger" : {why}')
            await interruptible_sleep(self._deleted, 0.5)  # the retry interval

    async def _run_containers(self) -> None:
        if not await self._configured():
            self._set_status("Failed", stage={"terminated": _not_located()}, ccf=_WAITING)
            return
        code, message = await self._stage()
        staged = {"terminated": _ended(code, message)}
        if code != 0:
            self._set_status("Failed", stage=staged, ccf=_WAITING)
        elif (image := self._container("containers", CCF)["image"]) in self.trouble.unpullable:
            backs_off = {"reason": "ImagePullBackOff", "message": f'Back-off pulling image "{image}"'}
            await self._never_start(staged, {"waiting": backs_off})
        else:
            await self._run_node(staged)

    async def _never_start(self, staged: Raw, ccf: Raw) -> None:
        """Keep the pod Pending until it is deleted. No container runs in that time, and CCF never starts."""
        self._set_status("Pending", stage=staged, ccf=ccf)
        await self._deleted.wait()
        self._set_status("Failed", stage=staged, ccf=ccf)

    async def _stage(self) -> tuple[int, str]:
        """Run `stage` on the volume until it exits."""
        return await self._run_program(self._container("initContainers", STAGE))

    async def _run_single(self, container: Raw) -> None:
        """Run a helper pod that has a single container."""
        while self.raw["metadata"]["labels"].get(labels.ROLE) in self.trouble.held_roles:
            await interruptible_sleep(self._deleted, 0.05)
            if self._deleted.is_set():
                return
        if any(one["name"] == "config" for one in container["volumeMounts"]) and not await self._configured():
            return
        await self._mount_secrets()
        # A backfill pod runs while it waits to receive data.
        if self.raw["metadata"]["labels"].get(labels.ROLE) == Role.BACKFILL.value:
            running = _container_status(container["name"], {"running": {"startedAt": _now()}}, ready=True)
            self._status = {"phase": "Running", "podIP": self.address, "containerStatuses": [running]}
            self._status["podIPs"] = [{"ip": self.address}]
            self._status_changed.set()
        code, message = await self._run_program(container)
        status = _container_status(container["name"], {"terminated": _ended(code, message)}, ready=False)
        self._status = {"phase": "Succeeded" if code == 0 else "Failed", "containerStatuses": [status]}
        self._status_changed.set()

    async def _run_command(self, container: Raw) -> None:
        """Run the image's program with the container's arguments. The simulator replaces the real image."""
        if container["image"] in self.trouble.unpullable:
            waiting = {"reason": "ImagePullBackOff", "message": f'Back-off pulling image "{container["image"]}"'}
            status = _container_status(container["name"], {"waiting": waiting}, ready=False)
            self._status = {"phase": "Pending", "containerStatuses": [status]}
            self._status_changed.set()
            return
        started = command(container["image"], *container.get("args", ()))
        if container["command"][0] == "sha256sum":
            self.directory.mkdir(parents=True, exist_ok=True)
            (self.directory / "program").write_bytes(executable(program(container["image"])))
            started = ("sha256sum", str(self.directory / "program"))
        process = await asyncio.create_subprocess_exec(*started, stdout=PIPE, stderr=STDOUT)
        output, _ = await process.communicate()
        self.printed[container["name"]] = output.decode()
        ended = {"terminated": _ended(process.returncode or 0, "")}
        status = _container_status(container["name"], ended, ready=False)
        self._status = {"phase": "Failed" if process.returncode else "Succeeded", "containerStatuses": [status]}
        self._status_changed.set()

    async def _run_program(self, container: Raw) -> tuple[int, str]:
        """Run the operator's stage or backup program. Return its exit code and termination message."""
        mounts = self._mounts(container)
        report = self.directory / "termination-log"
        everywhere, here = f":{names.STAGE_PORT}", f"{self.address}:{names.STAGE_PORT}"
        arguments = [here if one == everywhere else mounts(one) for one in container["args"]]

        main = backup_main if container["command"][-1] == "ccf_operator.backup" else stage_main
        code = await asyncio.to_thread(main, [*arguments, "--termination-log", str(report)])
        return code, report.read_text()

    async def _run_node(self, staged: Raw) -> None:
        name = f"{self.name}.{self.raw['spec']['subdomain']}.{self.raw['metadata']['namespace']}.{DOMAIN}"
        self.dns.publish(name, self.address)
        started = _now()
        try:
            try:
                await self._start_node()
                assert self.node is not None
                running = {"running": {"startedAt": started}}
                self._set_status("Running", stage=staged, ccf=running, ready=True)
                how = await self._until_end(self.node)
            except NodeExit as error:
                how = error
        finally:
            self._alive = False
            self.dns.withdraw(name)
        ccf = {"terminated": {**_ended(how.code, how.output[-2048:]), "startedAt": started}}
        self._set_status("Succeeded" if how.code == 0 else "Failed", stage=staged, ccf=ccf)

    async def _start_node(self) -> None:
        container = self._container("containers", CCF)
        mounts = self._mounts(container)
        arguments = list(container["args"])
        written = _read(mounts(arguments[arguments.index("--config") + 1]))
        try:
            config = parse(json.dumps(_localised(written, mounts, self.address)), build=program(container["image"]))
        except ConfigError as error:
            raise unhandled(program(container["image"]), str(error)) from error
        self.node = SimulatedNode(config, faults=self.faults, random=self.random)
        self.on_process(self)
        self._alive = True
        await self.node.start()

    async def _until_end(self, node: SimulatedNode) -> NodeExit:
        """Wait until the node exits, and stop it if the pod is deleted first. Return the reason for the exit."""
        ending = asyncio.create_task(node.wait())
        deleted = asyncio.create_task(self._deleted.wait())
        await asyncio.wait({ending, deleted}, return_when=asyncio.FIRST_COMPLETED)
        deleted.cancel()
        if not ending.done():
            await node.stop()
        return await ending

    async def _finish_deletion(self) -> None:
        """Report the final status and then delete the Pod, as a kubelet does. Finalizers can still hold the object."""
        while self._status_changed.is_set() or not self.reports:  # noqa: ASYNC110 - the report itself is under way
            await asyncio.sleep(0.01)
        options = {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}}
        await self.api.request_with_retries("DELETE", self.path, options)

    def _set_status(self, phase: str, *, stage: Raw, ccf: Raw, ready: bool = False) -> None:
        self._status = {
            "phase": phase,
            "podIP": self.address,
            "podIPs": [{"ip": self.address}],
            "hostIP": "192.0.2.1",
            "conditions": [
                {"type": "PodScheduled", "status": "True"},
                {"type": "Ready", "status": "True" if ready else "False"},
            ],
            "initContainerStatuses": [_container_status(STAGE, stage, ready="terminated" in stage)],
            "containerStatuses": [_container_status(CCF, ccf, ready=ready)],
        }
        self._status_changed.set()

    async def _report(self) -> None:
        """Send the latest status to the API server whenever it is reachable."""
        while True:
            await self._status_changed.wait()
            if not self.reports:
                await asyncio.sleep(0.05)
                continue
            status = self._status
            patch = {"metadata": {"uid": self.uid}, "status": status}
            await self.api.request_with_retries(
                "PATCH", f"{self.path}/status", patch, content_type="application/merge-patch+json"
            )
            if status is self._status:
                self._status_changed.clear()

    def _container(self, kind: str, name: str) -> Raw:
        container: Raw = next(one for one in self.raw["spec"][kind] if one["name"] == name)
        return container

    def _mounts(self, container: Raw) -> Callable[[str], str]:
        """Return a function that maps a container's paths to host paths, according to its volume mounts."""
        sources = {"ledger": self._visible_volume(), "config": self._config, "work": self.directory}
        sources |= {"scratch": self.directory / "scratch", "store": self._store}
        where: dict[str, Path] = {}
        for mount in container["volumeMounts"]:
            where[mount["mountPath"]] = sources[mount["name"]] / mount.get("subPath", "")
            where[mount["mountPath"]].mkdir(parents=True, exist_ok=True)
        where.setdefault(WRITABLE, self.volume)  # Mounts below this path have the same relative paths as on the volume.

        def host_path(path: str) -> str:
            for seen in sorted(where, key=len, reverse=True):
                if path == seen or path.startswith(f"{seen}/"):
                    return str(where[seen]) + path[len(seen) :]
            return path

        return host_path

    def _visible_volume(self) -> Path:
        """Return the volume, or the pod's private copy of it if its runtime does not share files with the host."""
        if self.raw["spec"].get("runtimeClassName") not in self.trouble.copying_runtimes:
            return self.volume
        if not (copy := self.directory / "guest-volume").exists():
            self.volume.mkdir(parents=True, exist_ok=True)
            shutil.copytree(self.volume, copy)
        return copy

    @property
    def _store(self) -> Path:
        """The volume on which backups are kept, if the pod mounts one."""
        mounted = [one for one in self.raw["spec"]["volumes"] if one["name"] == "store"]
        kept = [one["persistentVolumeClaim"] for one in mounted if "persistentVolumeClaim" in one]
        return self.volume.parent / kept[0]["claimName"] if kept else self.directory / "store"

    @property
    def _config(self) -> Path:
        return self.directory / "config"

    async def _mount_secrets(self) -> None:
        for volume in self.raw["spec"]["volumes"]:
            secrets = [volume["secret"]["secretName"]] if "secret" in volume else []
            secrets += [one["secret"]["name"] for one in volume.get("projected", {}).get("sources", ())]
            for secret in secrets:
                path = f"/api/v1/namespaces/{self.raw['metadata']['namespace']}/secrets/{secret}"
                mounted = self.directory / volume["name"]
                mounted.mkdir(exist_ok=True)
                for key, value in (await self.api.get(path))["data"].items():
                    (mounted / key).write_bytes(b64decode(value))

    async def _configured(self) -> bool:
        """Wait for the pod's ConfigMap and write it out as files. Return False if the pod is deleted first."""
        volume = next(one for one in self.raw["spec"]["volumes"] if one["name"] == "config")
        path = f"/api/v1/namespaces/{self.raw['metadata']['namespace']}/configmaps/{volume['configMap']['name']}"
        while not self._deleted.is_set():
            try:
                data = (await self.api.get(path))["data"]
            except httpx.TransportError, ApiError:
                await asyncio.sleep(0.05)
                continue
            self._config.mkdir(parents=True)
            for name, text in data.items():
                (self._config / name).write_text(text)
            return True
        return False


def _read(path: str) -> Any:
    return json.loads(Path(path).read_text())


def _localised(value: Any, host_path: Callable[[str], str], address: str) -> Any:
    """Rewrite CCF's configuration to use host paths and to bind to the pod's address. Nothing else changes."""
    if isinstance(value, dict):
        return {
            key: f"{address}:{one.rpartition(':')[2]}" if key == "bind_address" else _localised(one, host_path, address)
            for key, one in value.items()
        }
    if isinstance(value, list):
        return [_localised(one, host_path, address) for one in value]
    return host_path(value) if isinstance(value, str) else value


_WAITING = {"waiting": {"reason": "PodInitializing"}}


def _container_status(name: str, state: Raw, *, ready: bool) -> Raw:
    return {"name": name, "image": "app", "imageID": "", "ready": ready, "restartCount": 0, "state": state}


def _not_located() -> Raw:
    """Return the state that a kubelet reports for the first init container of a pod that ended before it started."""
    message = "The container could not be located when the pod was terminated"
    return {"exitCode": KILLED, "reason": "ContainerStatusUnknown", "message": message}


def _ended(code: int, message: str) -> Raw:
    return {
        "exitCode": code,
        "reason": "Completed" if code == 0 else "Error",
        "message": message,
        "finishedAt": _now(),
        "startedAt": _now(),
    }


def _now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
