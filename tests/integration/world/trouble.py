"""What keeps pods of the test's own kubelets from becoming what they should be."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class Trouble:
    """May be changed at any time; it concerns what comes to that point from then on."""

    unscheduled: bool = False
    """Whether new pods find no machine; they are not looked at again."""
    unpullable: set[str] = field(default_factory=set)
    """Images that cannot be pulled."""
    unmountable: str | None = None
    """Why no volume can be mounted: kubelets say so in Events, and start nothing of a pod as long as it is so."""
    unprovisioned: set[str | None] = field(default_factory=set)
    """Storage classes of which no volume is made; None: for claims that name none."""
    held_roles: set[str] = field(default_factory=set)
    """Pods of these roles that are no nodes do not start as long as it is so."""
    copying_runtimes: set[str] = field(default_factory=set)
    """RuntimeClasses that give a pod a copy of its volume, so that its writes never reach the volume."""
