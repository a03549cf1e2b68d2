"""The pod that scrubs the spare volume `v-s`."""

from typing import Any

from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.observation import ContainerView, PodView
from ccf_operator.model import labels, names
from support.domain.given import at, pod
from unit.domain.nodes.scrubbed_network import HOUR

POD = names.spare_scrubber("v-s", 0)
DELETE_SCRUBBER = DeletePod(POD, f"uid-{POD}", grace_seconds=0)


def spare_scrubber(**fields: Any) -> PodView:
    known = {"labels": {labels.ROLE: labels.Role.SCRUBBER.value}, "claim": "v-s", "created_at": at(HOUR)}
    running = {"scanner": ContainerView(running=True), "ccf": ContainerView(), "stage": ContainerView()}
    return pod(POD, **{**known, **running, **fields})
