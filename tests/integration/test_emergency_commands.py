"""Replays a Flux reconcile after an administrator has changed a network by hand."""

import asyncio

from ccf_operator.model.command_lines import NetworkCommands
from integration.gitops_replay import flux_apply, flux_reconcile, network


async def test_flux_undoes_only_the_changes_that_the_plugin_warns_about(world, terminal):
    async def change_and_reconcile(command, manifest):
        output = await asyncio.to_thread(terminal.run, command)
        assert (await flux_reconcile(world, manifest)).returncode == 0
        return output, (await world.api.get(world.path))["spec"]

    await flux_apply(world, network())
    output, spec = await change_and_reconcile("kubectl ccf rollout pause bank", network())
    assert spec["rollout"]["paused"]
    assert "will undo" not in output

    suggested = NetworkCommands("bank", world.namespace).patch('{"spec":{"recovery":{"allowUnverifiedVolumes":true}}}')
    _, spec = await change_and_reconcile(suggested, network())
    assert spec["recovery"]["allowUnverifiedVolumes"]

    unpaused = network(rollout={"paused": False})
    await flux_apply(world, unpaused)
    output, spec = await change_and_reconcile("kubectl ccf rollout pause bank", unpaused)
    assert not spec["rollout"]["paused"]
    assert "will undo" in output
    assert "spec:\n  rollout:\n    paused: true" in output
