"""Judges the installed CRDs and the running operator."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ccf_operator import __version__
from ccf_operator.api import crd
from ccf_operator.api.served_fields import lacking
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.cluster.operator_pods import SELECTOR, OperatorPod
from ccf_operator.cli.cluster.tolerant_reading import UPGRADE
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.model import labels

INSTALLED, FOR_OPERATOR, FOR_PLUGIN, RUNNING = "crds.installed", "crds.operator", "crds.plugin", "operator.running"

_INSTALL = "Install or upgrade the chart, or apply the CRDs of the operator's version."


def watching(pods: Sequence[OperatorPod], namespace: str) -> list[OperatorPod]:
    """Return the operator's pods that watch a namespace."""
    return [pod for pod in pods if not pod.namespaces or namespace in pod.namespaces]


def judge_operator(pods: Sequence[OperatorPod] | Refused, namespace: str) -> Finding:
    """Return whether a ready operator watches the namespace, in every shard."""
    if isinstance(pods, Refused):
        return pods.finding(RUNNING)
    if not pods:
        fix = (
            "Install the operator. If it is installed, find out why its pods do not run. The check cannot find an "
            "operator that was installed with the chart value nameOverride."
        )
        return Finding(RUNNING, Result.FAILURE, f"No running pod has the label {SELECTOR}.", fix)
    if not (relevant := watching(pods, namespace)):
        fix = "Add the namespace to the chart value watchNamespaces."
        return Finding(RUNNING, Result.FAILURE, f"The operator does not watch namespace {namespace}.", fix)
    fix = f"Check the events and the log of the operator's pods in namespace {relevant[0].namespace}."
    if not (ready := [pod for pod in relevant if pod.ready]):
        return Finding(RUNNING, Result.FAILURE, "No pod of the operator is ready.", fix)
    shards = {pod.shard for pod in ready}
    count = max((int(text) for shard in shards if (text := shard.partition("/")[2]).isdecimal()), default=0)
    if "" not in shards and (absent := [str(index) for index in range(count) if f"{index}/{count}" not in shards]):
        message = f"Shard {', '.join(absent)} of the operator has no ready pod, so its networks are not managed."
        return Finding(RUNNING, Result.FAILURE, message, fix)
    return Finding(RUNNING, Result.PASS, f"The operator in namespace {ready[0].namespace} watches {namespace}.")


def judge_crds(schemas: Mapping[str, Object] | Refused, pods: Sequence[OperatorPod] | Refused) -> list[Finding]:
    """Compare the served schemas, by kind, with those of the plugin and of the operator's `pods`.

    CRDs have no release number, so their fields are compared.
    """
    if isinstance(schemas, Refused):
        return [schemas.finding(check) for check in (INSTALLED, FOR_OPERATOR, FOR_PLUGIN)]
    own = {one["spec"]["names"]["kind"]: _schema(one) for one in crd.definitions()}
    if labels.ARCHIVE_KIND not in schemas:  # The operator works without it.
        del own[labels.ARCHIVE_KIND]
    if absent := [kind for kind in own if kind not in schemas]:
        message = f"The API server does not serve {', '.join(absent)}."
        skipped = (Finding(check, Result.SKIPPED, message, _INSTALL) for check in (FOR_OPERATOR, FOR_PLUGIN))
        return [Finding(INSTALLED, Result.FAILURE, message, _INSTALL), *skipped]
    network = crd.definition(stubs=False)
    missing = _differences(own | {network["spec"]["names"]["kind"]: _schema(network)}, schemas)
    unknown = _differences({kind: schemas[kind] for kind in own}, own)
    installed = Finding(INSTALLED, Result.PASS, "The API server serves all required CRDs.")
    return [installed, _for_operator(missing, pods), _for_plugin(missing, unknown)]


def _for_operator(missing: Sequence[str], pods: Sequence[OperatorPod] | Refused) -> Finding:
    if isinstance(pods, Refused):
        return pods.finding(FOR_OPERATOR)
    if any(pod.version == __version__ for pod in pods):
        if missing:
            message = f"The CRDs lack fields of the operator {__version__}: {_some(missing)}."
            return Finding(FOR_OPERATOR, Result.FAILURE, message, _INSTALL)
        return Finding(FOR_OPERATOR, Result.PASS, f"The CRDs have all fields of the operator {__version__}.")
    if any(pod.ready for pod in pods):
        message = "The operator is ready, so the CRDs have every status field that it writes."
        return Finding(FOR_OPERATOR, Result.PASS, message)
    message = "No operator is ready. Outdated CRDs are one possible cause."
    return Finding(FOR_OPERATOR, Result.SKIPPED, message, f"Resolve {RUNNING} first.")


def _for_plugin(missing: Sequence[str], unknown: Sequence[str]) -> Finding:
    if not missing and not unknown:
        return Finding(FOR_PLUGIN, Result.PASS, f"The CRDs match the plugin {__version__}.")
    difference = f"lack {_some(missing)}" if missing else f"also have {_some(unknown)}"
    message = f"Compared with the plugin {__version__}, the CRDs {difference}. The dry runs may be inaccurate."
    return Finding(FOR_PLUGIN, Result.WARNING, message, UPGRADE)


def _schema(definition: Object) -> Object:
    schema: Object = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    return schema


def _differences(wanted: Mapping[str, Object], served: Mapping[str, Object]) -> list[str]:
    """Return the fields of the schemas `wanted` that the schemas `served` do not support."""

    def without_metadata(schema: Object) -> Object:
        fields = schema.get("properties") or {}
        return {**schema, "properties": {name: fields[name] for name in ("spec", "status") if name in fields}}

    return [path for kind, one in wanted.items() for path in lacking(without_metadata(one), served[kind], kind)]


def _some(paths: Sequence[str]) -> str:
    return ", ".join(paths[:3]) + (f" and {len(paths) - 3} more" if len(paths) > 3 else "")
