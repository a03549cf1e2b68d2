"""Keeps the wording of `status.attempt.possibleLoss` from the first 0.1.0 release. NEVER CHANGE THIS TEXT.

That release built approval tokens from a digest of these sentences. If one character changes, an approval that was
given before an upgrade becomes invalid in the middle of a recovery. Only `tokens.earlier_choice_token` uses this
module. The text that users read is in `sentences.py`.
"""

from __future__ import annotations

from collections.abc import Mapping

from ccf_operator.domain.recovery.data_loss.findings import (
    AttemptNotRead,
    BelowHighWaterMark,
    BeyondPinned,
    CommittedBeside,
    CommittedSince,
    ConfigurationName,
    ConfigurationOrigin,
    ConfigurationsNotReported,
    ConfigurationUnknown,
    DiskDoubt,
    LaterServiceLost,
    LaterServicePossible,
    LossAssessment,
    LossFinding,
    NothingRecovered,
    PriorNetworkOpened,
    TooFewLedgers,
)

_DOUBTS: Mapping[DiskDoubt, str] = {
    DiskDoubt.END_NOT_SEEN: "the end of its process was not seen",
    DiskDoubt.OUT_OF_SERVICE: "its machine was said to be out of service",
    DiskDoubt.MACHINE_DELETED: "its Kubernetes Node is gone",
    DiskDoubt.MACHINE_RESTARTED: "its machine was not seen to run on, with the same boot id, after the process's end",
}


def frozen_sentences(assessment: LossAssessment) -> list[str]:
    """Return the frozen sentence for each finding, in order."""
    return [_describe_finding(finding) for finding in assessment.findings]


def _describe_finding(finding: LossFinding) -> str:
    match finding:
        case NothingRecovered(pinned):
            why = f": {pinned} is pinned" if pinned is not None else ""
            return f"no candidate recovered a ledger of this service{why}"
        case TooFewLedgers():
            return _describe_shortage(finding)
        case ConfigurationUnknown():
            return "it is not known which nodes the service had last, so none of the ledgers can be shown to be whole"
        case ConfigurationsNotReported(volume):
            return f"{volume} records more changes of the configuration than its survey tells"
        case LaterServicePossible(volume, detail):
            return f"{volume}: {detail}"
        case AttemptNotRead(volume, service):
            which = f" ({service[:8]})" if service is not None else ""
            return f"{volume}, which could not be read, may show that a failed attempt's service was opened{which}"
        case BelowHighWaterMark(mark, end):
            return f"{mark} was seen committed; the best ledger ends at {end}"
        case BeyondPinned(volume, reaches, pinned, end):
            return f"{volume} goes on to {reaches}, beyond {end}, where the pinned {pinned} ends"
        case LaterServiceLost(detail):
            return detail
        case PriorNetworkOpened(volume, attempt, reaches):
            return f"{volume} shows that the network of attempt {attempt} was opened; it goes on to {reaches}"
        case CommittedBeside(beyond, seen):
            return f"what the service before it has committed since it came back, beyond {beyond}: {seen} was seen"
        case CommittedSince(beyond, seen):
            what = f"{seen} was seen" if seen is not None else "nothing of it was seen"
            return f"what the service has committed since it came back, beyond {beyond}: {what}"
        case _:  # That release had no such finding, so none of its tokens may match.
            return repr(finding)


def _describe_shortage(found: TooFewLedgers) -> str:
    why = ", ".join(f"{_DOUBTS[doubt]} ({_nodes(number)})" for doubt, number in found.doubts)
    incomplete = sum(number for _, number in found.doubts)
    doubtful = f"; {incomplete} of these may lack what was written last: {why}" if found.doubts else ""
    return (
        f"{_describe_configuration(found.configuration)} has {_nodes(found.size)}: only the whole ledgers of "
        f"{found.needed} of them show that nothing committed is missing, {found.recovered} could be recovered{doubtful}"
    )


def _describe_configuration(name: ConfigurationName) -> str:
    match name.origin:
        case ConfigurationOrigin.COMMITTED:
            return "the last committed configuration"
        case ConfigurationOrigin.PENDING:
            return "a configuration that was under way"
        case ConfigurationOrigin.FOUND:
            return f"the configuration at seqno {name.seqno} on {name.volume}"


def _nodes(number: int) -> str:
    return "1 node" if number == 1 else f"{number} nodes"
