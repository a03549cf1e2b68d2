"""Defines the options that shape a drill."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer


@dataclass(frozen=True)
class DrillOptions:
    """Holds the options that shape a drill."""

    filename: Annotated[
        list[Path] | None,
        typer.Option(
            "--filename",
            "-f",
            metavar="FILE",
            help="Manifest of the network, its schedules and its archive. You can repeat this option.",
        ),
    ] = None
    from_backup: Annotated[
        bool, typer.Option("--from-backup", help="Recover the archive and the newest backup of each location.")
    ] = False
    skip_archive: Annotated[bool, typer.Option("--skip-archive", help="With --from-backup, test only the backups.")] = (
        False
    )
    prefix: Annotated[
        str | None,
        typer.Option(metavar="PATH", help="Parent of the twin's backups. By default, they are next to your prefix."),
    ] = None
    with_secrets: Annotated[
        bool, typer.Option("--with-secrets", help="Give the application its Secrets, if it cannot start without them.")
    ] = False
    priority_class: Annotated[
        str | None, typer.Option(metavar="NAME", help="PriorityClass of the drill's pods. By default, they name none.")
    ] = None
