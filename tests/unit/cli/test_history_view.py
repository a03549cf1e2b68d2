"""The plugin shows what a recovery lost, and which candidate came from the archive."""

import pytest
from rich.console import RenderableType

from ccf_operator.api.attempt_status import Approval, AttemptSummary, DataLoss, LossCause, LossVerdict
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views import recovery_plan
from ccf_operator.cli.views.history_view import LOSS_RUNBOOK, attempt_details, history_list
from support.cli.phases import WORLDS, observe
from support.cli.screens import shown


def text_of(view: RenderableType) -> str:
    out = plain(300)
    with out.capture() as captured:
        out.print(view)
    return captured.get()


def succeeded(**changes: object) -> AttemptSummary:
    return WORLDS["recovered"]().status.history[0].model_copy(update=changes)


def both_views(past: AttemptSummary) -> list[str]:
    return [text_of(history_list("bank", [past])), text_of(attempt_details(past))]


def test_history_of_a_proven_recovery_shows_no_loss_and_no_runbook() -> None:
    for text in both_views(succeeded()):
        assert "No committed transaction was lost in this recovery." in text
        assert LOSS_RUNBOOK not in text


def test_history_of_an_approved_loss_shows_the_findings_and_the_runbook() -> None:
    approval = Approval(decision="d", uid="u", token="t", at=succeeded().ended_at, possible_loss=["Too few ledgers."])
    loss = DataLoss(verdict=LossVerdict.CERTAIN, cause=LossCause.COMMIT_MISSING)
    for text in both_views(succeeded(approval=approval, data_loss=loss)):
        assert all(part in text for part in ("transactions were lost", "Too few ledgers.", LOSS_RUNBOOK))


@pytest.mark.parametrize(
    "stored", [None, DataLoss.model_validate({"verdict": "New", "cause": "New"})], ids=["earlier", "later"]
)
def test_history_from_another_release_shows_a_possible_loss(stored: DataLoss | None) -> None:
    for text in both_views(succeeded(data_loss=stored)):
        assert "may have been lost" in text


def test_history_marks_a_winner_from_the_archive() -> None:
    volume = succeeded().winner_volume
    listed, detailed = both_views(succeeded(archive_copies=[volume]))
    assert f"{volume} (from the archive)" in listed
    assert f"Copied from the archive: {volume}" in detailed


@pytest.mark.parametrize("is_continued", [False, True])
def test_screen_and_plan_mark_a_copy_of_the_archive_until_a_node_has_continued_it(is_continued: bool) -> None:
    observed = observe(WORLDS["awaiting members"]())
    network = observed.network
    candidate = network.status.attempt.candidates[0]
    network.status.volume(candidate.volume).archive_lineage = list(candidate.lineage)
    if is_continued:
        candidate.lineage = [*candidate.lineage, 1]
    for text in (shown(observed), text_of(recovery_plan.render(network, recovery_plan.plan(network), observed.now))):
        assert (f"Copied from the archive: {candidate.volume}" in text) is not is_continued
