"""Loads the sample application in examples/app."""

import json
from pathlib import Path

from ccf_operator.ccf.governance.actions import set_js_app
from ccf_operator.ccf.governance.messages import Action

DIRECTORY = Path(__file__).parents[3] / "examples/app"


def install_journal(*, authenticated: bool = False) -> Action:
    """Return the action that installs the application. By default, it accepts clients without a certificate."""
    metadata = json.loads((DIRECTORY / "app.json").read_text())
    if not authenticated:
        for endpoint in metadata["endpoints"]["/journal"].values():
            endpoint["authn_policies"] = ["no_auth"]
    return set_js_app(metadata, {file.name: file.read_text() for file in (DIRECTORY / "src").glob("*.js")})
