"""The steps of an outage lead from the client's last commit to its next one."""

from datetime import UTC, datetime, timedelta

from ccf_operator.api.attempt_status import Timeline
from e2e.bench.outage_steps import describe_steps


def test_each_step_lasts_from_the_end_of_the_step_before_it() -> None:
    last_commit = datetime(2026, 1, 1, tzinfo=UTC)
    seconds = {"proven_at": 1.2, "fenced_at": 2, "chosen_at": 6, "joined_at": 9.5, "accepted_at": 11, "open_at": 13}
    timeline = Timeline(**{field: last_commit + timedelta(seconds=it) for field, it in seconds.items()})
    stored = timeline.model_dump(mode="json", by_alias=True)

    assert describe_steps(stored, last_commit.timestamp(), last_commit.timestamp() + 14.1) == (
        "crash proven 1.2 s, winner chosen 4.8 s, joiners caught up 3.5 s, members accept 1.5 s, service open 2.0 s, "
        "client commits 1.1 s"
    )
