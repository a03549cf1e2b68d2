"""Steps for histories in which the labels matter, because clients and members use only the Services."""

from datetime import timedelta

from ccf_operator.model import labels
from model.checks.member_endpoint import reachable_services


def run_until(history, condition, seconds=300):
    """Reconcile as often as the operator asks, until the condition holds."""
    end = history.now + timedelta(seconds=seconds)
    while not condition():
        assert history.now < end, (history.status.reason, history.status.message, history.status.next_step)
        history.reconcile()
        history.pass_time(0.5)


def with_label(history, label):
    """Return the running pods that a Service with this selector leads to."""
    return {pod.name for pod in history.processes() if label in pod.labels}


def is_ready(history):
    return any(condition.type == "Ready" and condition.status == "True" for condition in history.status.conditions)


def reopen_through_members_address(history, seconds=300):
    """Let the members act whenever their Service leads to a recovered service, until clients reach that service."""
    recoveries = history.status.recoveries

    def serves_clients():
        attempt = history.status.attempt
        if (
            attempt is not None
            and attempt.winner is not None
            and attempt.winner.public_key in reachable_services(history)
        ):
            history.accept()
            history.submit_shares()
        serving = {record.name for record in history.status.nodes if record.serving}
        return history.status.recoveries > recoveries and serving & with_label(history, labels.TRAFFIC)

    run_until(history, serves_clients, seconds)
