"""This module finds the host data that members must allow before nodes with new code can join.

A refused joiner normally logs the value. Otherwise a probe pod computes it from the image: without SEV-SNP, it is the
SHA-256 hash of the application (CCF facts §3).
"""

import re
from dataclasses import asdict
from pathlib import PurePosixPath

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import AttestedCode, JoinFailures, RefusedAttestation
from ccf_operator.ccf.attestation_log import attested_in
from ccf_operator.ccf.failure_log import is_tcb_refused, refused_attestation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.domain.rollout.failures import awaits_permission
from ccf_operator.domain.spec_digests import probe_digest
from ccf_operator.model import names

_LAUNCHERS = frozenset({"sh", "bash", "dash", "env", "tini", "dumb-init"})


def is_virtual(spec: CCFNetworkSpec) -> bool:
    """Return whether the spec's nodes run without confidential hardware."""
    return not spec.is_confidential and not spec.attestation.model_dump(exclude_defaults=True)


def application_file(spec: CCFNetworkSpec) -> str | None:
    """Return the path of the application in the image: the executable or, up to CCF 6, the library that it loads.

    Return None if the command is only a launcher, such as a shell.
    """
    words = [word for argument in spec.command for word in argument.split("=", 1)]
    if "--enclave-file" in words[:-1]:
        return words[words.index("--enclave-file") + 1]
    program = PurePosixPath(spec.command[0])
    return None if program.name in _LAUNCHERS or program.suffix == ".sh" else spec.command[0]


def with_attested_code(context: ReadOnlyContext) -> JoinFailures | None:
    """Return the recorded join failures, with what the last joiner attested and why it was refused, from its log."""
    failures = context.status.join_failures
    record = context.status.node(failures.node or "") if failures is not None else None
    log = context.observation.probes.get(record.pod_uid or "") if record is not None else None
    if failures is None or log is None or log.text is None:
        return failures
    if failures.refused is RefusedAttestation.OTHER:  # The termination message can lack the line that names the cause.
        failures = failures.model_copy(update={"refused": refused_attestation(log.text) or failures.refused})
    elif is_tcb_refused(log.text):  # Before CCF 6.0.24, such a joiner does not exit.
        failures = failures.model_copy(update={"refused": RefusedAttestation.TCB})
    if (found := attested_in(log.text)) is None:
        return failures
    return failures.model_copy(update={"attested": AttestedCode(**asdict(found))})


def host_data_probe(context: ReadOnlyContext) -> ProbeImage | None:
    """Return the probe pod that hashes the application in the image, or None if no such probe is needed or possible.

    It is needed while CCF refuses the code of joiners that run without confidential hardware. The pod stays until the
    members allow the code, because the operator reads the hash from its log.
    """
    if (
        not awaits_permission(context.status.join_failures, context.spec)
        or not is_virtual(context.spec)
        or context.observation.namespace_terminating
    ):
        return None
    name = names.host_data_probe(context.name, probe_digest(context.spec))
    return ProbeImage(name, ("sha256sum", file)) if (file := application_file(context.spec)) else None


def probed_host_data(context: ReadOnlyContext) -> str | None:
    """Return the probed host data in hex, or None if the probe has not finished or the image has no `sha256sum`."""
    probe = host_data_probe(context)
    pod = context.observation.pods.get(probe.pod) if probe is not None else None
    log = context.observation.probes.get(pod.uid) if pod is not None else None
    found = re.match(r"[0-9a-f]{64}\b", log.text or "") if log is not None else None
    return found.group() if found is not None else None
