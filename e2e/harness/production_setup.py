"""The network of the manual's page "Create a production network", with the edits that the page asks for."""

from e2e.harness.kubectl import Object


def edit_for_production(spec: Object, storage_class: str) -> None:
    """Edit the spec that `init --unattended` wrote. The test cluster has three zones, and no load balancer."""
    spec["storage"]["storageClassName"] = storage_class
    spec["pods"]["zoneSpread"] = "Required"
