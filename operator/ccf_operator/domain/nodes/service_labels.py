"""Decides when a pod may get the label of a Service that must never lead to two services or two primaries."""

from collections.abc import Container, Iterable

from ccf_operator.domain.observation import PodView


def has_other_pods(labeled: Iterable[PodView], own: Container[str]) -> bool:
    """Return whether the Service still leads to a pod that is not among those that it should select.

    A pod does not count once the kubelet has reported that CCF exited. Nothing responds there, and admission may refuse
    the removal of its label permanently.
    """
    return any(pod.name not in own and pod.ccf.terminated is None for pod in labeled)
