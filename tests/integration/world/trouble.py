"""Faults that keep pods from starting or working under the simulated kubelets."""

from dataclasses import dataclass, field


@dataclass
class Trouble:
    """A test can change these at any time. A change affects each pod that reaches the relevant step afterwards."""

    unscheduled: bool = False
    """Whether new pods stay unscheduled. Such a pod is never retried."""
    unpullable: set[str] = field(default_factory=set)
    """Images that cannot be pulled."""
    unmountable: str | None = None
    """The reason that volume mounts fail. While it is set, kubelets report it in Events and start no containers."""
    unprovisioned: set[str | None] = field(default_factory=set)
    """StorageClasses for which no volume is provisioned. None stands for PVCs without a class."""
    held_roles: set[str] = field(default_factory=set)
    """Helper pods with these roles wait to start until the role is removed from the set."""
    copying_runtimes: set[str] = field(default_factory=set)
    """RuntimeClasses that give a pod a copy of its volume, so that its writes never reach the volume."""
