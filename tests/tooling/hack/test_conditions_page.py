from pathlib import Path

from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from hack import conditions_page
from hack.condition_meanings import CONDITIONS

PAGE = Path(__file__).resolve().parents[3] / "docs" / "reference" / "conditions.md"


def test_conditions_page_is_up_to_date() -> None:
    assert PAGE.read_text() == conditions_page.page(), "run: make docs"


def test_page_lists_every_phase_reason_and_condition() -> None:
    page = conditions_page.page()
    assert all(f"## Phase {phase.value}\n" in page for phase in Phase)
    assert all(f"| `{reason.value}` |" in page for reason in Reason)
    assert [condition.type for condition in CONDITIONS] == list(ConditionType)


def test_the_command_writes_the_page(tmp_path: Path) -> None:
    conditions_page.main([str(tmp_path / "page.md")])
    assert (tmp_path / "page.md").read_text() == conditions_page.page()


def test_a_reason_of_several_phases_is_explained_in_the_first() -> None:
    rows = [row for row in conditions_page.page().splitlines() if row.startswith("| `QuorumSuspected` |")]
    assert ["See [Creating](#phase-creating)." in row for row in rows] == [False, True, True]
