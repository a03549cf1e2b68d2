import asyncio

import pytest

from ccf_operator.controller.observe.probe_reader import AGAIN, WHILE_RUNNING, ProbeReader
from ccf_operator.domain.observation import ContainerView, PodView, ProbeOutput
from ccf_operator.kube.errors import Forbidden
from ccf_operator.model import labels
from support.domain.given import UID, ended_container, pod
from support.log_lines import REFUSED, text, transient
from unit.ccf.log_ends import NO_SPACE, in_json, log_of_busy_primary, recorded, reported


class ReaderHarness:
    """A probe reader with a clock that the test sets."""

    def __init__(self) -> None:
        self.now, self.heard, self.asked, self.forbidden = 0.0, 0, list[str](), False
        self.text = "ccf-7.0.22"
        self.reader = ProbeReader(self.log, self._hear, lambda: self.now)

    async def log(self, namespace: str, name: str, container: str, last_lines: int | None) -> str:
        assert (namespace, container) == ("bank", "ccf")
        self.asked.append(name)
        if self.forbidden:
            raise Forbidden("pods/log is forbidden")
        return "\n".join(self.text.split("\n")[-last_lines:]) if last_lines else self.text[:65_536]

    def _hear(self) -> None:
        self.heard += 1

    async def said(self, *pods: PodView, **named: tuple[str, ...]) -> dict[str, ProbeOutput]:
        """Let the pending reads finish, and return the output by pod UID."""
        self.reader.latest("bank", pods, UID, **named)
        for _ in range(5):
            await asyncio.sleep(0)
        return dict(self.reader.latest("bank", pods, UID, **named))


def probe(ccf: ContainerView, role: labels.Role = labels.Role.PROBE) -> PodView:
    return pod("p", labels={labels.ROLE: role.value}, ccf=ccf)


async def test_probe_log_is_read_once_after_the_container_exits() -> None:
    world, ended = ReaderHarness(), probe(ended_container(0))
    assert await world.said(probe(ContainerView(running=True)), probe(ended_container(0), labels.Role.NODE)) == {}
    assert await world.said(ended) == {ended.uid: ProbeOutput("ccf-7.0.22")}
    world.now = 100
    await world.said(ended)
    assert (world.asked, world.heard) == (["p"], 1)


async def test_log_of_a_joiner_with_a_refused_attestation_is_read() -> None:
    refused = probe(ended_container(134, message="401 InvalidQuote"), labels.Role.NODE)
    assert list(await ReaderHarness().said(refused)) == [refused.uid]


@pytest.mark.parametrize(("name", "written"), [("full-disk-primary", str), ("full-disk-primary-json", in_json)])
async def test_cause_of_an_abort_is_found_far_before_the_end_of_a_busy_log(name, written):
    world = ReaderHarness()
    world.text = written(log_of_busy_primary()) + recorded(name)
    aborted = probe(ended_container(134, message=reported(world.text)), labels.Role.NODE)
    assert await world.said(aborted) == {aborted.uid: ProbeOutput(task_failure=NO_SPACE)}


async def test_cause_of_an_abort_stays_unknown_if_only_an_application_logged_such_a_line():
    world = ReaderHarness()
    world.text = log_of_busy_primary().replace("[fatal]", "[info ]") + recorded("full-disk-primary")
    aborted = probe(ended_container(134, message=reported(world.text)), labels.Role.NODE)
    assert await world.said(aborted) == {aborted.uid: ProbeOutput()}


async def test_log_is_not_read_if_the_kubelet_reports_the_cause_of_an_abort():
    aborted = probe(ended_container(134, message=reported(recorded("full-disk-backup"))), labels.Role.NODE)
    assert await ReaderHarness().said(aborted) == {}


async def test_log_of_a_stuck_joiner_is_read_again_while_it_runs() -> None:
    world, joiner = ReaderHarness(), probe(ContainerView(running=True), labels.Role.NODE)
    for now in (0, WHILE_RUNNING - 1, WHILE_RUNNING):
        world.now = now
        assert list(await world.said(joiner, stuck=("p",))) == [joiner.uid]
    assert world.asked == ["p", "p"]


async def test_last_error_of_a_stuck_joiner_is_read_from_the_end_of_its_log() -> None:
    world, joiner = ReaderHarness(), probe(ContainerView(running=True), labels.Role.NODE)
    world.text = text(transient("Timeout was reached (28)")) * 2000 + text(transient(REFUSED))
    assert await world.said(joiner, stuck=("p",)) == {joiner.uid: ProbeOutput(join_error=REFUSED)}
    both = await world.said(joiner, stuck=("p",), maybe_refused=("p",))
    assert both == {joiner.uid: ProbeOutput(world.text[:65_536], join_error=REFUSED)}


async def test_failed_log_read_is_retried_after_a_delay() -> None:
    world, ended = ReaderHarness(), probe(ended_container(0))
    world.forbidden = True
    assert await world.said(ended) == {ended.uid: ProbeOutput(problem="pods/log is forbidden")}
    world.forbidden = False
    await world.said(ended)
    assert world.asked == ["p"]
    world.now = AGAIN
    assert await world.said(ended) == {ended.uid: ProbeOutput("ccf-7.0.22")}


async def test_log_of_an_unidentified_joiner_is_read_again_as_soon_as_it_terminates() -> None:
    world = ReaderHarness()
    for container in (ContainerView(running=True), ended_container(137), ended_container(137)):
        joiner = probe(container, labels.Role.NODE)
        assert list(await world.said(joiner, unidentified=("p",))) == [joiner.uid]
    assert world.asked == ["p", "p"]
