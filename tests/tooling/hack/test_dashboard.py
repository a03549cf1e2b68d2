from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from hack import dashboard
from support.docs.pages import ROOT


def test_dashboard_in_the_chart_is_up_to_date() -> None:
    assert (ROOT / "charts/ccf-operator/dashboard.json").read_text() == dashboard.page(), "run: make docs"


def test_every_phase_verdict_and_step_has_a_colour() -> None:
    assert (set(dashboard.PHASES), set(dashboard.VERDICTS), set(dashboard.STEPS)) == (
        set(Phase),
        set(Verdict),
        set(AttemptPhase),
    )
