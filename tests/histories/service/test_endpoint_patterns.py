"""An earlier release started a joiner with an endpoint pattern that CCF cannot compile."""

from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from histories.service.platform_events import PLATFORM
from histories.service.replacements import serves_until_rolled_out
from model.ccf_model import Process
from model.governed import GovernedHistory
from model.kubernetes_model import Pod
from model.steps.running_service import wait


class BrokenJoiner(GovernedHistory):
    """The fourth node registers with the primary, but answers every request with an error."""

    def _answers(self, pod: Pod, process: Process) -> NodeAnswers:
        if not pod.name.endswith("-3"):
            return super()._answers(pod, process)
        error = UnusableAnswer.of("GET /node/state", 500, "Could not emplace interface regexes")
        return NodeAnswers(reached=True, node_id=process.node_id, unusable=(error,))


def test_broken_joiner_is_not_offered_for_trust_and_is_replaced_after_the_correction() -> None:
    history = BrokenJoiner()
    history.run_to_completion()
    PLATFORM["pattern"](history, 0, 1)
    wait(history, 12)
    assert not history.status.rollout.remove
    PLATFORM["pattern"](history, 0, 0)
    serves_until_rolled_out(history)
