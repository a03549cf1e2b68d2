"""A model of the probe pods that read the CCF version of an image."""

from dataclasses import dataclass, field
from datetime import datetime

from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import ContainerView, PodView, ProbeOutput, Terminated
from ccf_operator.model import labels
from model.releases import DEFAULT_VERSION


@dataclass
class Probe:
    """One probe pod."""

    uid: str
    image: str
    owner_uid: str
    created_at: datetime
    ended_at: datetime | None = None


@dataclass
class ImageProbes:
    """The probe pods of a cluster."""

    answers: dict[str, str] = field(default_factory=lambda: {"ccf:7": f"CCF host: ccf-{DEFAULT_VERSION}\n"})
    """The output of each image that can be pulled."""
    pods: dict[str, Probe] = field(default_factory=dict)
    made: int = 0

    def create(self, name: str, image: str, owner_uid: str, now: datetime) -> None:
        if name not in self.pods:
            self.made += 1
            self.pods[name] = Probe(f"uid-probe-{self.made}", image, owner_uid, now)

    def delete(self, name: str, uid: str) -> None:
        if name in self.pods and self.pods[name].uid == uid:
            del self.pods[name]

    def tick(self, now: datetime) -> None:
        for pod in self.pods.values():
            if pod.image in self.answers:
                pod.ended_at = pod.ended_at or now

    def outputs(self) -> dict[str, ProbeOutput]:
        return {pod.uid: ProbeOutput(self.answers[pod.image]) for pod in self.pods.values() if pod.ended_at is not None}

    def views(self) -> dict[str, PodView]:
        return {name: _view(name, pod) for name, pod in self.pods.items()}


def _view(name: str, pod: Probe) -> PodView:
    waits = ContainerView(waiting_reason="ImagePullBackOff", waiting_message=f'Back-off pulling image "{pod.image}"')
    ended = pod.ended_at is not None
    return PodView(
        name=name,
        uid=pod.uid,
        labels={labels.ROLE: labels.Role.PROBE.value, labels.HELPER: Kind.IMAGE_PROBE},
        finalizers=(),
        deleting=False,
        created_at=pod.created_at,
        phase="Succeeded" if ended else "Pending",
        ready=False,
        ip=None,
        machine="m0",
        owner_uid=pod.owner_uid,
        stage=ContainerView(),
        ccf=ContainerView(terminated=Terminated(0, "Completed", finished_at=pod.ended_at)) if ended else waits,
    )
