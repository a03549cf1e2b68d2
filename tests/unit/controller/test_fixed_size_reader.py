import asyncio
from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.obstacle_status import Obstacle
from ccf_operator.controller.observe.fixed_size_reader import INTERVAL, FixedSizeReader
from ccf_operator.kube.errors import Forbidden
from model.storage_driver import NO_RESIZE
from support.domain import given


def observation(*, is_full=True, is_recovering=True):
    full = Obstacle(source="Storage", object="PersistentVolumeClaim v-a", reason="VolumeTooFull", since=given.START)
    status = given.status(volumes=[given.volume("v-a")], obstacles=[full] if is_full else [])
    status.attempt = given.attempt(given.candidate("a")) if is_recovering else None
    return given.observation(status, claims={"v-a": given.claim("v-a", requested="1Gi", capacity="2Gi")})


async def read(reader, observed):
    reader.latest(observed)
    await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})
    return reader.latest(observed)


@pytest.mark.parametrize("later", [None, Forbidden("exceeded quota")], ids=["allowed", "another refusal"])
async def test_pvc_has_a_fixed_size_only_while_its_class_forbids_expansion(later):
    dry_run, now = AsyncMock(side_effect=[Forbidden(NO_RESIZE), later]), [0.0]
    reader = FixedSizeReader(dry_run, clock=lambda: now[0])
    assert await read(reader, observation()) == {"uid-v-a"}
    assert int(dry_run.await_args.args[-1]) > 2 << 30
    now[0] += INTERVAL
    assert await read(reader, observation()) == set()


@pytest.mark.parametrize("fields", [{"is_full": False}, {"is_recovering": False}])
async def test_no_dry_run_is_sent_unless_a_full_volume_holds_a_recovery_up(fields):
    dry_run = AsyncMock()
    assert await read(FixedSizeReader(dry_run), observation(**fields)) == set()
    dry_run.assert_not_awaited()
