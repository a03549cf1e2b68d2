"""A stand-in for a policy engine such as Kyverno, whose webhook can be silent or redirect an image to a mirror."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.pod_webhook import allow, pod_webhook


class PolicyEngine:
    """Reviews pods. At first, it admits them unchanged. Each switch takes effect immediately."""

    def __init__(self) -> None:
        self.rewritten_in_updates: set[str] = set()
        """The pods whose image the engine changed in an update. A later admission step may have refused the update."""
        self._mirrors: dict[str, str] = {}
        self._responsive = threading.Event()
        self._responsive.set()

    def fall_silent(self) -> None:
        """Accept requests without answering them, so that each write of a pod waits for the webhook's timeout."""
        self._responsive.clear()

    def resume(self) -> None:
        """Answer again, also the requests that are still waiting."""
        self._responsive.set()

    def redirect(self, image: str, mirror: str) -> None:
        """Replace `image` with `mirror` in every answer from now on."""
        self._mirrors[image] = mirror

    def admit(self, request: Object) -> Object:
        """Return the response to an admission request. This blocks while the engine is silent."""
        self._responsive.wait()
        spec = request["object"]["spec"]
        patch = [
            {"op": "replace", "path": f"/spec/{field}/{index}/image", "value": self._mirrors[container["image"]]}
            for field in ("initContainers", "containers")
            for index, container in enumerate(spec.get(field, ()))
            if container["image"] in self._mirrors
        ]
        if patch and request["operation"] == "UPDATE":
            self.rewritten_in_updates.add(request["name"])
        return allow(patch)


@contextmanager
def policy_engine(kubectl: Kubectl) -> Iterator[PolicyEngine]:
    """Install an engine for the namespace during the block. Its webhook matches CREATE and UPDATE, and fails open."""
    engine = PolicyEngine()
    with pod_webhook(kubectl, engine.admit, operations=["CREATE", "UPDATE"], failure_policy="Ignore"):
        try:
            yield engine
        finally:
            engine.resume()  # This ends the threads of the unanswered requests.
