"""A network refers to a Secret that the chart value `allowedSecrets` does not allow."""

import pytest

from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.rollout.drained_machines import is_replacement_possible
from ccf_operator.model.allowed_secrets import ALL_SECRETS, AllowedSecrets
from histories.service.platform_events import use_secret
from histories.service.unattended_recovery import assert_reopens, wait_for_choice
from model.history import History
from model.site_history import active_site
from model.steps.running_service import wait
from model.steps.scenarios import has_winner, opened


def with_refused_edit() -> History:
    history = opened(3)
    history.allowed_secrets = AllowedSecrets(())
    use_secret(history, used=True)
    return history


def with_revoked_secret() -> History:
    history = opened(3)
    use_secret(history, used=True)
    history.run_to_completion()
    history.allowed_secrets = AllowedSecrets(())
    return history


def recoverable(history: History) -> str:
    return next(condition.status for condition in history.status.conditions if condition.type == "Recoverable")


def live_names(history: History) -> set[str]:
    return {record.name for record in history.status.live_nodes()}


def kill_all(history: History) -> None:
    for name in live_names(history):
        history.kill(name)


def test_refused_edit_is_reported_and_replaces_no_node() -> None:
    history = with_refused_edit()
    before = live_names(history)
    wait(history)
    assert live_names(history) == before
    assert history.status.rollout.phase is RolloutPhase.WAITING
    assert "default/credentials" in history.status.message
    assert "allowedSecrets" in history.status.next_step
    assert recoverable(history) == "True"
    assert not is_replacement_possible(ReadOnlyContext(history.observe(), history.status))


def test_recovery_after_a_refused_edit_uses_the_previous_revision(wording) -> None:
    history = with_refused_edit()
    kill_all(history)
    wait_for_choice(history)
    assert has_winner(history)
    assert {record.revision for record in history.status.live_nodes()} == {history.status.current_revision.digest}
    assert history.status.fallback.message == wording
    assert history.status.fallback.message in history.status.message


def test_revoked_secret_stops_no_node_but_the_network_is_not_recoverable() -> None:
    history = with_revoked_secret()
    before = live_names(history)
    wait(history)
    assert live_names(history) == before
    assert recoverable(history) == "False"
    assert [obstacle.reason for obstacle in history.status.obstacles] == ["SecretNotAllowed"]
    assert "allowedSecrets" in history.status.next_step


def test_recovery_continues_when_the_secret_is_allowed_again() -> None:
    history = with_revoked_secret()
    kill_all(history)
    wait(history, rounds=60)
    assert not has_winner(history)
    history.allowed_secrets = ALL_SECRETS
    assert_reopens(history, None)


def test_recovery_continues_when_the_reference_is_removed() -> None:
    history = with_revoked_secret()
    kill_all(history)
    wait(history)
    assert not has_winner(history)
    use_secret(history, used=False)
    assert_reopens(history, None)


@pytest.mark.parametrize(("name", "expected"), [("east", "False"), (None, "True")])
def test_only_a_site_needs_the_secret_of_its_archive_to_recover(name: str | None, expected: str) -> None:
    site = active_site(name)
    site.allowed_secrets = AllowedSecrets(())
    site.reconcile()
    assert recoverable(site) == expected
    assert "default/bucket" in site.status.message


def test_previous_revision_with_a_revoked_secret_is_no_fallback() -> None:
    history = with_revoked_secret()
    pods = history.spec.pods.model_validate({"volumes": [{"name": "keys", "secret": {"secretName": "keys"}}]})
    history.spec = history.spec.model_copy(update={"pods": pods})
    use_secret(history, used=False)
    kill_all(history)
    wait_for_choice(history)
    assert has_winner(history)
