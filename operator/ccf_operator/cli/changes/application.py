"""Builds the action of `app deploy`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import name_of
from ccf_operator.cli.changes.change import Change
from ccf_operator.cli.display.terminal import note, warn
from ccf_operator.cli.governance import app_bundle
from ccf_operator.cli.governance.app_check import warn_about_fault
from ccf_operator.cli.governance.proposal_file import checked_actions
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput

_DEFAULT_PAYLOAD_LIMIT = limits.MIB - 512
"""CCF's default limit for a request, less the COSE headers and the signature."""


@dataclass(frozen=True)
class DeployApp:
    """Vote to install a JavaScript application.

    It replaces the current application, and keeps the data. If the directory has a build in dist/, the command deploys
    that build.
    """

    path: Annotated[
        Path,
        typer.Argument(metavar="PATH", help="Directory with app.json and src/, bundle.json, or set_js_app proposal."),
    ]
    allow_broken_endpoints: Annotated[
        bool, typer.Option("--allow-broken-endpoints", help="Only warn about endpoints and modules that cannot work.")
    ] = False

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        path = app_bundle.locate_app(self.path)
        if path != self.path:
            note(f"Using the build in {path}.")
        stated = app_bundle.read_app(path, self._refuse_or_warn)
        [action] = checked_actions([stated], name_of(path), self._refuse_or_warn)
        _check_size(action, path)

        async def resolve(session: Session) -> Action:
            return action

        return Change(resolve=resolve, stated_action=action, is_checked=True)

    def _refuse_or_warn(self, fault: BadInput) -> None:
        if not self.allow_broken_endpoints:
            fix = f"{fault.fix}\nTo deploy the application anyway, add --allow-broken-endpoints"
            raise BadInput(fault.problem, fix)
        warn_about_fault(fault)


def _check_size(action: Action, path: Path) -> None:
    """Refuse a proposal that exceeds the plugin's limit, and warn if it exceeds CCF's default limit."""
    size = len(messages.proposal([action], 0).payload)
    limits.PROPOSAL.check(size, name_of(path))
    if size > _DEFAULT_PAYLOAD_LIMIT:
        warn(
            f"The proposal has {size / limits.MIB:.1f} MB. CCF refuses it or closes the connection unless "
            "spec.clientInterface.httpConfiguration.maxBodySize is larger. The default is 1MB."
        )
