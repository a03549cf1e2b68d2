"""A wrapper around kubectl."""

import os
import subprocess
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import yaml

from ccf_operator.cli.cluster.kubectl_preferences import environment_without_preferences
from e2e.harness import api_reader

Object = dict[str, Any]


class KubectlFailed(Exception):
    """kubectl failed. The message is its error output."""


@dataclass(frozen=True)
class Kubectl:
    """kubectl on one cluster, in one namespace."""

    program: str
    kubeconfig: str | None
    namespace: str
    context: str | None = None
    """The kubeconfig context to use instead of the current one. `shell` does not apply it."""

    @property
    def context_flags(self) -> tuple[str, ...]:
        """Return the kubectl flags that select the context."""
        return (f"--context={self.context}",) if self.context else ()

    def within(self, namespace: str) -> Kubectl:
        """Return a copy for another namespace."""
        return Kubectl(self.program, self.kubeconfig, namespace, self.context)

    def environment(self) -> dict[str, str]:
        """The environment in which kubectl and helm find the cluster, without the user's kubectl preferences."""
        return {
            **environment_without_preferences(self.program),
            **({"KUBECONFIG": self.kubeconfig} if self.kubeconfig else {}),
        }

    def run(self, *arguments: str, stdin: str | None = None, timeout: float = 60) -> str:
        """Run kubectl and return its output. Raises KubectlFailed with its error output."""
        done = subprocess.run(
            [self.program, *self.context_flags, "--namespace", self.namespace, *arguments],
            input=stdin,
            capture_output=True,
            text=True,
            timeout=timeout,
            env=self.environment(),
            check=False,
        )
        if done.returncode != 0:
            raise KubectlFailed(done.stderr.strip() or f"exit code {done.returncode}")
        return done.stdout

    def shell(self, command: str) -> str:
        """Run a shell command with kubectl on the PATH, and return its output. Raises KubectlFailed."""
        places = f"{Path(self.program).parent}{os.pathsep}{os.environ.get('PATH', '')}"
        environment = {**self.environment(), "PATH": places}
        done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, env=environment, check=False)
        if done.returncode != 0:
            raise KubectlFailed(done.stderr.strip())
        return done.stdout

    def apply(self, *manifests: Mapping[str, Any]) -> str:
        """Apply the objects. With `EARLIER_OPERATOR`, the API server drops the fields that an earlier CRD lacks."""
        validation = "warn" if os.environ.get("EARLIER_OPERATOR") else "strict"
        return self.run("apply", f"--validate={validation}", "--filename", "-", stdin=yaml.safe_dump_all(manifests))

    def get(self, kind: str, name: str) -> Object:
        """Return one object. Raises KubectlFailed if it does not exist."""
        return self._require(kind, name)

    def poller(self, kind: str, name: str) -> Callable[[], Object]:
        """Return a `get` function for polling. The first read is current, and later reads never go back in time.

        The API server serves the later reads from its watch cache. Reading a CCFNetwork from etcd takes several times
        as long, because the server then prunes it and applies the schema's defaults.
        """
        not_older: dict[str, str] = {}

        def get() -> Object:
            found = self._require(kind, name, **not_older)
            not_older["resourceVersion"] = found["metadata"]["resourceVersion"]
            return found

        return get

    def list(self, kind: str, selector: str = "") -> list[Object]:
        """Return the objects of one or more comma-separated kinds, optionally filtered by a label selector."""
        return [item for one in kind.split(",") for item in self._require(one, labelSelector=selector)["items"]]

    def names(self, kind: str, selector: str = "") -> set[str]:
        """Return the names of the objects that `list` returns."""
        return {item["metadata"]["name"] for item in self.list(kind, selector)}

    def delete(self, kind: str, names: Iterable[str], *options: str, timeout: float = 120) -> None:
        """Delete the objects, and ignore those that do not exist."""
        chosen = list(names)
        if chosen:
            self.run("delete", kind, *chosen, "--ignore-not-found", *options, timeout=timeout)

    def delete_networks(self, names: Iterable[str], *options: str, timeout: float = 120) -> None:
        """Turn off the deletion protection of CCFNetworks and delete them. Ignore those that do not exist."""
        for name in names:
            try:
                self.run("patch", "ccfnetwork", name, "--type=merge", '--patch={"spec":{"deletionProtection":false}}')
            except KubectlFailed:
                if self.exists("ccfnetwork", name):
                    raise
            self.delete("ccfnetwork", [name], *options, timeout=timeout)

    def exists(self, kind: str, name: str) -> bool:
        """Return whether an object exists."""
        return self._read(kind, name) is not None

    def _require(self, kind: str, name: str = "", **query: str) -> Object:
        found = self._read(kind, name, **query)
        if found is None:
            raise KubectlFailed(f"there is no {kind} {name} in {self.namespace}")
        return found

    def _read(self, kind: str, name: str = "", **query: str) -> Object | None:
        where = api_reader.path(kind, self.namespace, name)
        try:
            return api_reader.read(self.program, self.kubeconfig, where, query, self.context_flags)
        except httpx.HTTPError as problem:
            raise KubectlFailed(f"{where}: {problem!r}") from problem
