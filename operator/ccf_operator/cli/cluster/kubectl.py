"""Accesses Kubernetes through the user's kubectl, so that their kubeconfig and credential plugins apply."""

from __future__ import annotations

import asyncio
import json
import os
import re
import shutil
import sys
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from ccf_operator.cli.cluster.kubectl_preferences import environment_without_preferences
from ccf_operator.cli.cluster.sign_in import HOW_TO_SIGN_IN, LOG_LINE, SIGN_IN_FAILED, ErrorOutput, SignInQueue
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.runtime.signals import not_ignored

Object = dict[str, Any]

FORWARD_TIMEOUT = 10.0
SIGN_IN_TIMEOUT = 900.0
"""The limit for port forwarding once kubectl has asked the user to sign in, in seconds."""
_LONGEST_LINE = 4 * 1024 * 1024
_MISSING_OBJECT = re.compile(r'\(NotFound\): \S+ "[^"]+" not found')
_MISSING_KIND = re.compile(
    r"the server doesn't have a resource type|no matches for kind"
    # kubectl still has the kind in its discovery cache.
    r"|\(NotFound\): .*(could not find the requested resource|404 page not found)"
)
_WARNING = re.compile(rb"^Warning: (.*)\n?", re.MULTILINE)
_LISTENING = re.compile(r"127\.0\.0\.1:(\d+)")


class KubectlFailed(Exception):
    """Reports that kubectl failed. The message is kubectl's error output."""


@dataclass(frozen=True)
class Kubectl:
    """Runs kubectl against one cluster and namespace. A field that is None uses kubectl's default."""

    kubeconfig: str | None = None
    context: str | None = None
    namespace: str | None = None
    sign_in: SignInQueue = field(default_factory=SignInQueue, compare=False, repr=False)

    @property
    def flags(self) -> list[str]:
        """Return the flags that select the cluster and the namespace. Suggested commands include them too."""
        named = {"--kubeconfig": self.kubeconfig, "--context": self.context, "--namespace": self.namespace}
        return [part for flag, value in named.items() if value is not None for part in (flag, value)]

    @cached_property
    def config(self) -> asyncio.Task[str]:
        """Read the kubeconfig as JSON, only once. It contains credentials, because only --raw shows a cluster's CA."""
        return asyncio.create_task(self.run("config", "view", "--output=json", "--raw"))

    def within(self, namespace: str) -> Kubectl:
        """Return a copy that uses the given namespace."""
        return Kubectl(self.kubeconfig, self.context, namespace, self.sign_in)

    async def run(
        self, *arguments: str, stdin: str | None = None, on_warning: Callable[[str], None] | None = None
    ) -> str:
        """Run kubectl and return its standard output. Raises KubectlFailed if it exits with an error.

        `on_warning` receives each warning of the API server, which the error then omits.
        """
        if arguments[0] == "get":
            async with self.sign_in.reading():
                return await self._run(arguments, stdin, on_warning)
        await self.sign_in.wait()
        return await self._run(arguments, stdin, on_warning)

    async def _run(self, arguments: Sequence[str], stdin: str | None, on_warning: Callable[[str], None] | None) -> str:
        async with self._running(*arguments, stdin=stdin) as (process, errors):
            assert process.stdout is not None
            output = await process.stdout.read()
            stderr = await errors.content()
        if on_warning is not None:
            for warning in _WARNING.findall(stderr):
                on_warning(warning.decode(errors="replace").strip())
            stderr = _WARNING.sub(b"", stderr)
        if process.returncode != 0:
            raise KubectlFailed(_error_summary(stderr) or f"exit code {process.returncode}")
        return output.decode(errors="replace")

    async def get(self, kind: str, name: str, *options: str) -> Object | None:
        """Return an object, or None if it does not exist. Raises KubectlFailed for other errors."""
        try:
            text = await self.run("get", kind, name, "--output", "json", *options)
        except KubectlFailed as error:
            # --ignore-not-found would also hide the 404 for a kind that is not served.
            if _MISSING_OBJECT.search(str(error)):
                return None
            raise
        found: Object | None = json.loads(text) if text.strip() else None
        return found

    async def list(self, kind: str, selector: str) -> list[Object]:
        """Return the objects that match a label selector. Raises KubectlFailed if kubectl fails."""
        return list(json.loads(await self.run("get", kind, "--selector", selector, "--output", "json"))["items"])

    async def apply(self, manifest: Mapping[str, Any], *options: str) -> str:
        """Apply one object and return kubectl's output. Raises KubectlFailed if kubectl fails."""
        return await self.run("apply", "--filename", "-", *options, stdin=json.dumps(manifest))

    async def create(self, manifest: Mapping[str, Any]) -> str:
        """Create one object and return kubectl's output. Raises KubectlFailed if kubectl fails."""
        return await self.run("create", "--filename", "-", stdin=json.dumps(manifest))

    async def lines(self, *arguments: str) -> AsyncIterator[str]:
        """Run kubectl and yield each line of output as it arrives. Raises KubectlFailed at the end if it failed."""
        await self.sign_in.wait()
        async with self._running(*arguments) as (process, errors):
            assert process.stdout is not None
            async for line in process.stdout:
                errors.mark_answered()
                yield line.decode(errors="replace").rstrip("\n")
            stderr = await errors.content()
            if process.returncode != 0:
                raise KubectlFailed(_error_summary(stderr) or f"exit code {process.returncode}")

    @asynccontextmanager
    async def forward(self, pod: str, port: int) -> AsyncIterator[str]:
        """Forward a local port to a pod while the context is open, and yield `127.0.0.1:port`.

        Raises KubectlFailed if port forwarding does not start.
        """
        await self.sign_in.wait()
        async with self._running("port-forward", f"pod/{pod}", f":{port}") as (process, errors):
            assert process.stdout is not None
            try:
                async with asyncio.timeout(FORWARD_TIMEOUT) as limit:
                    extended = asyncio.get_running_loop().time() + SIGN_IN_TIMEOUT
                    errors.on_prompt = lambda: None if limit.expired() else limit.reschedule(extended)
                    output = (await process.stdout.readline()).decode(errors="replace")
            except TimeoutError as error:
                raise KubectlFailed(f"Port forwarding to pod {pod} did not start in time.") from error
            errors.mark_answered()
            found = _LISTENING.search(output)
            if found is None:
                raise KubectlFailed(
                    _error_summary(await errors.content())
                    or f"Port forwarding to pod {pod} printed unexpected output: {output!r}"
                )
            yield f"127.0.0.1:{found.group(1)}"

    @asynccontextmanager
    async def _running(
        self, *arguments: str, stdin: str | None = None
    ) -> AsyncIterator[tuple[asyncio.subprocess.Process, ErrorOutput]]:
        """Start kubectl, and stop it when the context closes."""
        process = await self._start(*arguments, stdin=stdin is not None)
        errors = ErrorOutput(process)
        try:
            if stdin is not None:
                assert process.stdin is not None
                process.stdin.write(stdin.encode())
                process.stdin.close()  # The pipe stays open until kubectl has read everything, or has exited.
            yield process, errors
        finally:
            errors.close()
            await _stop(process)

    async def _start(self, *arguments: str, stdin: bool) -> asyncio.subprocess.Process:
        program = os.environ.get("KUBECTL") or shutil.which("kubectl")
        if program is None:
            raise Failure(
                Exit.CLUSTER,
                "The plugin cannot find kubectl.",
                "Install kubectl in your PATH, or set the KUBECTL environment variable to its path.",
            )
        return await asyncio.create_subprocess_exec(
            program,
            *self.flags,
            *arguments,
            stdin=asyncio.subprocess.PIPE if stdin else asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
            limit=_LONGEST_LINE,
            env=environment_without_preferences(program),
        )


async def _stop(process: asyncio.subprocess.Process) -> None:
    if sys.platform == "win32" and process.returncode is None:
        # Package managers install kubectl behind a launcher. Its child would survive it and keep the pipes open.
        command = [os.path.expandvars(r"%SYSTEMROOT%\System32\taskkill.exe"), "/F", "/T", "/PID", str(process.pid)]
        discard = asyncio.subprocess.DEVNULL
        with suppress(OSError):
            taskkill = await asyncio.create_subprocess_exec(*command, stdout=discard, stderr=discard)
            await taskkill.wait()
        process._transport.close()  # type: ignore[attr-defined]  # If taskkill failed, do not wait for those pipes.
    elif process.returncode is None and not_ignored("SIGTERM"):
        process.terminate()
    elif process.returncode is None:  # A child inherits an ignored signal.
        process.kill()
    await process.wait()
    process._transport.close()  # type: ignore[attr-defined]  # A credential plugin can outlive kubectl with its pipes.


def _error_summary(stderr: bytes) -> str:
    """Return kubectl's error output on one line, without its debug log lines and without repetitions."""
    lines = dict.fromkeys(stderr.decode(errors="replace").strip().splitlines())
    return "; ".join(line.removeprefix("error: ") for line in lines if not LOG_LINE.match(line))


def is_missing_kind(error: str) -> bool:
    """Return whether kubectl's error means that the API server does not serve the kind."""
    return _MISSING_KIND.search(error) is not None


def _admission_advice(output: str) -> str | None:
    """Return the fix if admission control rejected a request. RBAC permissions do not help in that case."""
    # These modules import pydantic, which `--help` does not need.
    from ccf_operator.api.obstacle_status import ObstacleReason as Reason
    from ccf_operator.kube.refusal_reasons import reason_in

    match reason_in(output):
        case Reason.QUOTA_EXCEEDED:
            return "Raise the ResourceQuota that the error names, or free resources that count against it."
        case Reason.LIMIT_RANGE_VIOLATED:
            return "Choose resources that the namespace's LimitRange allows, or change the LimitRange."
        case Reason.SERVICE_ACCOUNT_MISSING | Reason.PRIORITY_CLASS_MISSING | Reason.RUNTIME_CLASS_MISSING:
            return "Create the object that the error names, or correct its name."
        case Reason.WEBHOOK_FAILED:
            return "Ask your cluster administrator to repair the admission webhook that the error names."
        case (
            Reason.ADMISSION_DENIED
            | Reason.POLICY_DENIED
            | Reason.POD_SECURITY
            | Reason.SECURITY_CONTEXT_CONSTRAINTS
            | Reason.ADMISSION_PLUGIN_DENIED
        ):
            return "Correct what the admission policy rejects, or ask your cluster administrator for an exception."
        case Reason.NAMESPACE_TERMINATING:
            return "The namespace is being deleted. Use another one with --namespace."
        case _:
            return None


def cluster_failure(error: KubectlFailed) -> Failure:
    """Convert a kubectl error into a Failure that suggests a fix."""
    output = str(error)
    if is_missing_kind(output):
        fix = "The operator's CRDs are missing. Install its Helm chart, or select another cluster with --context."
    elif SIGN_IN_FAILED in output:
        fix = HOW_TO_SIGN_IN
    elif (advice := _admission_advice(output)) is not None:
        fix = advice
    elif " is invalid: " in output or "strict decoding error" in output:
        fix = "Correct the field that the error names."
    elif "Forbidden" in output or "forbidden" in output:
        fix = "Ask your cluster administrator for the RBAC permission that the error names."
    elif re.match("stat .*no such file|CreateFile |GetFileAttributesEx ", output):
        fix = "Set --kubeconfig or the KUBECONFIG environment variable to a file that exists."
    elif "context" in output and "does not exist" in output:
        fix = "To list the available contexts, run:\n  kubectl config get-contexts"
    else:
        fix = "Check that this command works:\n  kubectl get ccf"
    return Failure(Exit.CLUSTER, output, fix)
