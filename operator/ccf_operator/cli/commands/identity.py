"""Implements the `cert` command, which prints the service certificate."""

from __future__ import annotations

from typing import Annotated

import typer

from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import load
from ccf_operator.cli.options import Format, NetworkName, Output, on_cluster
from ccf_operator.cli.output import write
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.identity import BadCertificate, key_fingerprint, load_certificate
from ccf_operator.model.user_keys import certificate_pem

Previous = Annotated[bool, typer.Option("--previous", help="Print the certificate from before the last recovery.")]


@on_cluster
async def cert(kubectl: Kubectl, name: NetworkName, previous: Previous = False, output: Output = Format.TEXT) -> None:
    """Print the service certificate (PEM) that clients trust."""
    service = (await load(kubectl, name)).status.service
    found = service.previous_certificate if previous else service.certificate
    if found is None:
        why = (
            "The service has never been recovered, so it has no previous certificate."
            if previous
            else "The service has not been created yet."
        )
        raise Failure(Exit.NOT_NOW, why, f"To see the state of the network, run: {plugin_command('status', name)}")
    try:
        pem, key = certificate_pem(load_certificate(found)), key_fingerprint(found)
    except BadCertificate as error:
        field = f"status.service.{'previousCertificate' if previous else 'certificate'}"
        show = plugin_command("status", name)
        fix = f"Check whether the status was edited. To see the state of the network, run: {show}"
        raise Failure(Exit.UNSAFE, f"{field} of CCFNetwork {name} is not a certificate", fix) from error
    if output is Format.TEXT:
        print(pem, end="")
    else:
        write({"network": name, "certificate": pem, "key": key}, output)
