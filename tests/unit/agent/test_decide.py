"""Each decision of the member agent. The member is alice, who witnessed "old". "new" was recovered from it."""

from dataclasses import replace

import pytest

from ccf_operator.agent.decide import decide
from ccf_operator.agent.memory import Memory
from ccf_operator.agent.observation import Observation, Problem, ReadPlan, plan_reads
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.member.agent_state import (
    MAX_VERIFIED,
    State,
    from_document,
    initial_state,
    reserve_share,
    to_document,
    trust,
)
from ccf_operator.member.records import Witnessed
from ccf_operator.model.txid import TxID
from support.consortium import views
from support.consortium.views import (
    SEEN,
    governance,
    id_of,
    identity,
    member,
    opening,
    proposal,
    summary,
    view,
    witnessed,
)

SHARES = "WaitingForRecoveryShares"
OLD = summary("old", "Open", recovery_count=0, create_tx_id=TxID(2, 1))
OPENED = witnessed("new", tx_id=TxID(4, 60))
VOTABLE = view(proposals=(proposal(opening()),))
MINORITY = governance(recovery_threshold=1)


class Agent:
    """Feeds observations to `decide`, and keeps the state and the memory between them."""

    def __init__(self, known=None, **choices):
        self.state, self.memory, self.at = State(known or witnessed()), Memory(), 100.0
        self.settings = replace(Settings(Mode.ACT, views.POLICY, id_of("alice"), 0.0), **choices)

    def sees(self, found=None, *, after=0.0, answering=(), **fields):
        self.at += after
        is_view = hasattr(found, "summary")
        seen = found.summary if is_view else found
        keys = {identity(name).key for name in answering}
        probes = {one.key: ("https://other",) * (one.key in keys) for one in plan_reads(self.state, seen).probe}
        observation = Observation(self.at, seen, found if is_view else None, answering=probes, **fields)
        decision = decide(self.state, observation, self.settings, views.NOW, self.memory)
        self.state, self.memory = decision.state, decision.memory
        return decision

    def stage(self, name):
        return self.state.stage_of(identity(name).key)


def outcome(decision):
    return decision.verdict, decision.action, *decision.failed_checks


def refused(*checks):
    return "Refused", "Nothing", *checks


def test_an_idle_poll_only_witnesses():
    agent, later = Agent(), witnessed(tx_id=TxID(2, 50))
    assert plan_reads(agent.state, OLD) == ReadPlan(witness=witnessed())
    decision = agent.sees(OLD, witnessed=later)
    assert (outcome(decision), decision.state, decision.delay) == (("Witnessing", "Nothing"), State(later), 1.0)
    assert agent.sees(OLD, witnessed=witnessed()).state == State(later)


def test_read_plan_for_a_successor_queries_the_witnessed_txid_and_probes_the_old_service():
    state, old = State(witnessed()), (identity("old"),)
    assert plan_reads(state, None) == ReadPlan(probe=old)
    assert plan_reads(state, summary()) == ReadPlan(True, (SEEN,), None, old)
    assert plan_reads(state, summary(status="Open")) == ReadPlan(True, (SEEN,), Witnessed(identity("new")), old)


@pytest.mark.parametrize(
    ("found", "problem", "expected"),
    [
        (None, Problem.UNREACHABLE, ("Unreachable", "Nothing")),
        (None, Problem.INCOMPLETE, ("Unreadable", "Nothing")),
        (None, Problem.UNTRUSTED, refused("Channel")),
        (OLD, Problem.ROLLED_BACK, refused("NoRollback")),
        (OLD, Problem.INCOMPLETE, ("Unreadable", "Nothing")),
        (summary(), Problem.INCOMPLETE, ("Unreadable", "Nothing")),
        (VOTABLE, Problem.UNREACHABLE, ("Unreadable", "Nothing")),
        (view(status="Hibernating"), None, ("Unreadable", "Nothing")),
        (replace(OLD, status="Opening"), None, ("NotOpen", "Nothing")),
        (replace(OLD, status=SHARES), None, ("NotOpen", "Nothing")),
        (summary(status="Opening"), None, refused("Lineage")),
        (view(previous="foreign"), None, refused("Lineage")),
        (view(status=SHARES, transactions={SEEN: "Invalid"}), None, refused("NoRollback")),
        (view(proposals=(proposal(opening(), {"name": "set_user"}),)), None, refused("Proposals")),
        (view(status=SHARES, encrypted_share=b"a share of another network"), None, refused("Governance")),
        (view(status=SHARES, encrypted_share=None), None, refused("Governance")),
    ],
)
def test_unusable_or_unsafe_observation_causes_no_signature_or_state_change(found, problem, expected):
    decision = Agent().sees(found, problem=problem)
    assert (outcome(decision), decision.state) == (expected, State(witnessed()))
    assert decision.needs_member == (expected[0] == "Refused")
    assert decision.delay > 0


def test_an_agent_that_never_witnessed_the_service_refuses():
    decision = Agent(initial_state(identity("old")).witnessed).sees(VOTABLE)
    assert outcome(decision) == refused("JoinPolicy", "NoRollback", "Governance")


@pytest.mark.parametrize(
    ("choices", "check"),
    [
        ({"member_id": id_of("mallory")}, "Governance"),
        ({"attestation": replace(views.POLICY, accept_virtual=False)}, "Platform"),
    ],
)
def test_unknown_member_id_or_unaccepted_platform_causes_a_refusal(choices, check):
    assert outcome(Agent(**choices).sees(VOTABLE)) == refused(check)


def test_decision_to_vote_or_submit_a_share_records_the_successor_stage():
    agent = Agent()
    decision = agent.sees(VOTABLE)
    assert (decision.action, decision.proposal_id, agent.stage("new")) == ("Vote", id_of("proposal"), "Voted")
    assert (agent.sees(view(status=SHARES)).action, agent.stage("new")) == ("SubmitShare", "ShareReleased")
    # An election rolls the vote back.
    assert (agent.sees(VOTABLE, after=1).action, agent.stage("new")) == ("Vote", "ShareReleased")


def test_the_checks_run_again_before_the_share():
    agent = Agent()
    agent.sees(VOTABLE)
    nodes = {**view().nodes, id_of("joiner"): views.virtual("joiner", b"\x66" * 32)}
    assert outcome(agent.sees(view(status=SHARES, nodes=nodes))) == refused("TrustedNodes")
    assert agent.stage("new") == "Voted"


def test_a_member_without_a_share_only_votes():
    rules = governance([member("alice", recovers=False), member("bob"), member("carol")])
    agent = Agent(witnessed(governance=rules))
    assert agent.sees(replace(VOTABLE, governance=rules)).action == "Vote"
    assert outcome(agent.sees(view(status=SHARES, governance=rules))) == ("WaitingForMembers", "Nothing")


def test_wait_restarts_when_the_old_service_responds_or_the_agent_restarts():
    agent, waiting = Agent(old_service_down_for=120.0), ("WaitingForOldService", "Nothing")
    agent.sees(None, problem=Problem.UNREACHABLE)
    assert outcome(agent.sees(VOTABLE, after=119)) == waiting
    assert outcome(agent.sees(VOTABLE, after=1, answering=["old"])) == refused("OldServiceDown")
    assert outcome(agent.sees(VOTABLE, after=500)) == waiting
    agent.memory = Memory()
    assert outcome(agent.sees(VOTABLE, after=500)) == waiting
    assert agent.sees(VOTABLE, after=119.5).delay == 0.5
    assert agent.sees(VOTABLE, after=0.5).action == "Vote"


def test_the_waiting_time_includes_the_outage_before_the_successor_appears():
    agent = Agent(old_service_down_for=120.0)
    agent.sees(None, problem=Problem.UNREACHABLE)
    assert agent.sees(VOTABLE, after=120).action == "Vote"


def test_a_service_that_was_not_probed_does_not_count_as_down():
    agent = Agent()
    decision = decide(agent.state, Observation(0.0, VOTABLE.summary, VOTABLE), agent.settings, views.NOW, Memory())
    assert outcome(decision) == ("WaitingForOldService", "Nothing")


def test_polls_slow_down_during_a_long_outage_and_speed_up_after_a_change():
    agent = Agent(old_service_down_for=1e6, poll_interval=5.0)
    delays = [agent.sees(None, after=after, problem=Problem.UNREACHABLE).delay for after in (0, 50, 3600)]
    assert (delays, agent.sees(VOTABLE).delay) == ([0.1, 1.0, 5.0], 0.1)


@pytest.mark.parametrize(
    ("found", "poll_interval", "action", "delay"),
    [
        (VOTABLE, 5.0, "Vote", 0.0),
        (view(status=SHARES), 5.0, "SubmitShare", 1.0),
        (view(status=SHARES), 0.5, "SubmitShare", 0.5),
    ],
)
def test_the_agent_pauses_only_after_its_last_message(found, poll_interval, action, delay):
    decision = Agent(poll_interval=poll_interval).sees(found)
    assert (decision.action, decision.delay) == (action, delay)


def test_members_take_turns_to_propose():
    turns = []
    for each in governance().members:
        agent = Agent(member_id=each.member_id)
        turns.append([agent.sees(view(), after=after).action for after in (0, 0.5, 0.5)].index("Propose"))
    assert turns == [0, 1, 2]


def test_operator_member_can_propose_before_any_agent_but_delays_no_vote():
    rules = governance([member("alice"), member("operator", recovers=False, recovery_role="NonParticipant")])
    rules = replace(rules, recovery_threshold=1)
    alone, voter = Agent(witnessed(governance=rules)), Agent(witnessed(governance=rules))
    actions = [alone.sees(view(governance=rules), after=after).action for after in (0, 1.5, 0.5)]
    assert actions == ["Nothing", "Nothing", "Propose"]
    assert voter.sees(view(governance=rules, proposals=VOTABLE.proposals)).action == "Vote"


@pytest.mark.parametrize(
    ("found", "action", "times"),
    [
        (view(), "Propose", [0, 2, 6, 14, 30, 62, 126]),
        (view(status=SHARES), "SubmitShare", [0, 2, 6, 14, 30, 62, 122, 182]),
    ],
)
def test_message_without_an_effect_is_retried_with_backoff(found, action, times):
    agent = Agent(member_id=governance().members[0].member_id)
    assert [2 * poll for poll in range(100) if agent.sees(found, after=2).action == action] == times


@pytest.mark.parametrize(
    ("voters", "chosen"),
    [
        ({"a": (), "b": ()}, min("ab", key=id_of)),
        ({"a": (), "b": ("bob",)}, "b"),
        ({"a": ("bob",), "b": ()}, "a"),
        ({"a": ("alice",), "b": ("bob",)}, "b"),
        ({"a": ("alice",), "b": ()}, None),
    ],
)
def test_votes_converge_on_one_of_several_equal_proposals(voters, chosen):
    decision = Agent().sees(view(proposals=tuple(proposal(opening(), name=n, voters=v) for n, v in voters.items())))
    assert (decision.action, decision.proposal_id) == (("Vote", id_of(chosen)) if chosen else ("Nothing", None))


@pytest.mark.parametrize("previous", ["old", "new"])
def test_after_a_vote_the_agent_continues_with_a_second_successor_once_the_first_is_down(previous):
    agent, second = Agent(old_service_down_for=10.0), view("second", previous, SHARES)
    agent.sees(VOTABLE)
    agent.sees(VOTABLE, after=10)
    assert outcome(agent.sees(second, answering=["new"])) == refused("OldServiceDown", "OneSuccessor")
    assert outcome(agent.sees(second, after=1)) == ("WaitingForOldService", "Nothing")
    assert agent.sees(second, after=10).action == "SubmitShare"
    assert (agent.stage("new"), agent.stage("second")) == ("Abandoned", "ShareReleased")
    for status in (SHARES, "Open"):
        assert outcome(agent.sees(view(status=status), after=100, witnessed=OPENED)) == refused("OneSuccessor")


@pytest.mark.parametrize("previous", ["old", "new"])
@pytest.mark.parametrize("status", ["Recovering", SHARES, "Open"])
def test_after_a_share_the_agent_refuses_a_second_successor(previous, status):
    agent = Agent()
    agent.sees(view(status=SHARES))
    opened = witnessed("second", tx_id=TxID(4, 60))
    assert outcome(agent.sees(view("second", previous, status), after=1e6, witnessed=opened)) == refused("OneSuccessor")


def test_a_minority_threshold_needs_consent_and_makes_the_vote_final():
    first, known = replace(VOTABLE, governance=MINORITY), witnessed(governance=MINORITY)
    assert outcome(Agent(known).sees(first)) == refused("Threshold")
    agent = Agent(known, accept_minority_threshold=True)
    assert agent.sees(first).action == "Vote"
    assert outcome(agent.sees(view("second", governance=MINORITY), after=1e6)) == refused("OneSuccessor")


@pytest.mark.parametrize(
    ("found", "action"), [(view(), "Propose"), (VOTABLE, "Vote"), (view(status=SHARES), "SubmitShare")]
)
def test_observe_mode_reports_the_action_and_commits_to_nothing(found, action):
    agent = Agent(mode=Mode.OBSERVE, member_id=None)
    decision = agent.sees(found)
    assert (outcome(decision), decision.withheld, agent.stage("new")) == (("WouldAct", "Nothing"), action, "Verified")
    assert len(decision.findings) == 12
    agent.settings = Agent().settings
    assert agent.sees(view("second", status=SHARES)).action == "SubmitShare"


def test_number_of_verified_successors_in_the_state_is_limited():
    agent = Agent(mode=Mode.OBSERVE)
    for index in range(MAX_VERIFIED + 3):
        agent.sees(view(f"fork-{index}"))
    assert len(agent.state.successors) == MAX_VERIFIED


def test_the_agent_follows_a_successor_once_it_has_committed_and_never_returns():
    agent, opened = Agent(), view(status="Open")
    assert outcome(agent.sees(opened, problem=Problem.INCOMPLETE)) == ("NotOpen", "Nothing")
    assert agent.sees(opened, witnessed=witnessed("new", tx_id=SEEN)).state.witnessed == witnessed()
    assert outcome(agent.sees(opened, witnessed=OPENED, answering=["old"])) == refused("OldServiceDown")
    assert outcome(agent.sees(opened, witnessed=OPENED)) == ("Witnessing", "Nothing")
    assert outcome(agent.sees(OLD, witnessed=witnessed())) == refused("OldServiceDown")
    assert agent.state.witnessed == OPENED


@pytest.mark.parametrize(
    ("earlier", "expected"), [(VOTABLE, refused("Governance")), (view(status=SHARES), ("Witnessing", "Nothing"))]
)
def test_only_a_successor_that_got_the_share_is_followed_after_its_rules_changed(earlier, expected):
    agent = Agent()
    agent.sees(earlier)
    changed = view(status="Open", governance=governance(recovery_threshold=3))
    assert outcome(agent.sees(changed, witnessed=OPENED)) == expected


def test_an_old_service_that_returns_after_the_share_raises_an_alert_and_is_still_witnessed():
    agent, later = Agent(), witnessed(tx_id=TxID(2, 41))
    agent.sees(view(status=SHARES))
    assert outcome(agent.sees(OLD, witnessed=later)) == refused("OldServiceDown")
    assert agent.state.witnessed == later
    truncated = view(status="Open", transactions={later.tx_id: "Invalid"})
    assert outcome(agent.sees(truncated, witnessed=OPENED)) == refused("NoRollback")


def test_released_share_does_not_skip_the_lineage_check_after_the_old_service_commits():
    """The service "new" used the TxID 4.45 too, so "second" reports it as committed."""
    agent, reused = Agent(), TxID(4, 45)
    second = view(previous="new", status=SHARES, summary=summary("second", SHARES, create_tx_id=TxID(6, 50)))
    agent.sees(view())
    assert agent.sees(second).action == "SubmitShare"
    agent.sees(OLD, witnessed=witnessed(tx_id=reused))
    opened = replace(second, summary=replace(second.summary, status="Open"), transactions={reused: "Committed"})
    assert outcome(agent.sees(opened, witnessed=witnessed("second", tx_id=TxID(6, 70)))) == refused("Lineage")


def test_successor_verified_for_an_earlier_identity_is_not_accepted_as_an_ancestor():
    """The service "second" was forked before "new" opened, and can reuse the TxIDs that "new" committed later."""
    agent = Agent(member_id=governance().members[0].member_id, old_service_down_for=1.0)
    agent.sees(view())
    agent.sees(view("second", "new"))
    assert agent.sees(view("second", "new"), after=1).action == "Propose"
    assert agent.sees(view(status="Open"), witnessed=OPENED).verdict == "Witnessing"
    third = view(
        previous="second", summary=summary("third", create_tx_id=TxID(8, 90)), transactions={OPENED.tx_id: "Committed"}
    )
    assert outcome(agent.sees(third)) == refused("Lineage")


def test_trusting_the_witnessed_service_changes_nothing():
    agent = Agent()
    agent.sees(view(status=SHARES))
    assert trust(agent.state, identity("old", renewal=1)) == agent.state


def test_trusting_another_service_and_then_the_first_keeps_the_released_share():
    agent = Agent()
    agent.sees(view(status=SHARES))
    agent.state = trust(trust(agent.state, identity("other")), identity("old"))
    agent.sees(OLD, witnessed=witnessed())
    assert outcome(agent.sees(view("second", status=SHARES))) == refused("OneSuccessor")


def test_a_trusted_service_gets_no_signature_but_its_successor_does():
    agent = Agent()
    agent.sees(view("lost", status=SHARES))
    agent.state = trust(agent.state, identity("new"))
    assert outcome(agent.sees(view(status=SHARES))) == ("NotOpen", "Nothing")
    assert outcome(agent.sees(summary(status="Open"), witnessed=OPENED)) == ("Witnessing", "Nothing")
    assert outcome(agent.sees(view("lost", status=SHARES))) == refused("OldServiceDown")
    following = summary("next", SHARES, create_tx_id=TxID(6, 61))
    assert (
        agent.sees(
            view(previous="new", status=SHARES, summary=following, transactions={OPENED.tx_id: "Committed"})
        ).action
        == "SubmitShare"
    )


@pytest.mark.parametrize("earlier", [None, VOTABLE, replace(VOTABLE, summary=summary("second"))])
def test_a_share_that_the_member_reserved_goes_to_no_other_successor(earlier):
    agent = Agent()
    agent.sees(earlier)
    agent.state = reserve_share(agent.state, identity("new"))
    assert outcome(agent.sees(view("second", status=SHARES), after=1e6)) == refused("OneSuccessor")
    assert agent.sees(view(status=SHARES)).action == "SubmitShare"


def test_reserving_a_share_skips_no_check():
    agent = Agent()
    agent.sees(VOTABLE)
    agent.state = reserve_share(agent.state, identity("new"))
    for status in (SHARES, "Open"):
        changed = view(status=status, governance=governance(constitution="changed"))
        assert outcome(agent.sees(changed, witnessed=OPENED)) == refused("Governance")
    assert outcome(agent.sees(view(status="Open"), witnessed=OPENED)) == ("Witnessing", "Nothing")


@pytest.mark.parametrize(
    ("earlier", "opened", "previous"),
    [
        ([], view(status="Open", transactions={SEEN: "Invalid"}), "old"),
        ([VOTABLE], view(status="Open", governance=governance(recovery_threshold=3)), "new"),
        ([VOTABLE], view(status="Open"), "old"),
        ([VOTABLE], summary(status="Open"), "old"),
    ],
)
def test_a_successor_that_the_agent_saw_open_but_did_not_follow_excludes_others(earlier, opened, previous):
    agent = Agent()
    for found in (*earlier, opened):
        agent.sees(found)
    agent.state = from_document(to_document(agent.state))
    assert outcome(agent.sees(view("second", previous, SHARES), after=1e6)) == refused("OneSuccessor")
    assert agent.sees(view(status=SHARES)).action == "SubmitShare", "an election can roll the opening back"


def test_an_open_foreign_service_excludes_no_successor():
    agent = Agent()
    agent.sees(view("other", "foreign", "Open"))
    assert agent.sees(VOTABLE).action == "Vote"


def test_an_open_successor_counts_until_the_witnessed_service_commits_or_is_replaced():
    agent = Agent()
    agent.sees(view(status="Open"))
    assert not trust(agent.state, identity("new")).opened
    assert agent.sees(OLD, witnessed=witnessed()).state.opened
    assert not agent.sees(OLD, witnessed=witnessed(tx_id=TxID(2, 41))).state.opened


@pytest.mark.parametrize("previous", ["old", "new"], ids=["fork", "rollback"])
def test_the_agent_does_not_follow_a_second_open_successor(previous):
    agent = Agent()
    agent.sees(VOTABLE)
    assert outcome(agent.sees(view(status="Open", governance=MINORITY), witnessed=OPENED)) == refused("Governance")
    decision = agent.sees(view("second", previous, "Open"), witnessed=witnessed("second", tx_id=TxID(6, 55)))
    assert (outcome(decision), decision.state.witnessed) == (refused("OneSuccessor"), witnessed())


def truncated(status="Recovering", **changes):
    """Return a service whose recovered ledger ends ten transactions before the witnessed one."""
    return view(summary=summary("new", status, create_tx_id=TxID(4, 31)), transactions={SEEN: "Invalid"}, **changes)


@pytest.mark.parametrize(
    ("found", "last_common", "choices", "failed"),
    [
        (truncated(), TxID(2, 30), {}, ()),
        (truncated("Open"), TxID(2, 30), {}, ()),
        (truncated("Open"), TxID(2, 30), {"max_lost_transactions": 9}, ("NoRollback",)),
        (truncated(), None, {}, ("NoRollback",)),
        (truncated(), TxID(2, 28), {}, ("NoRollback",)),
        (truncated(), TxID(2, 30), {"max_blind_time": 60}, ("NoRollback",)),
        (truncated(previous="other"), TxID(2, 30), {}, ("Lineage", "NoRollback")),
        (truncated(governance=governance(constitution="earlier")), TxID(2, 30), {}, ("Governance",)),
    ],
    ids=["prefix", "opened", "over the limit", "earlier view", "other branch", "blind", "foreign", "other rules"],
)
def test_accepted_loss_covers_only_a_prefix_and_relaxes_no_other_check(found, last_common, choices, failed):
    agent = Agent(**{"max_lost_transactions": 100, **choices})
    assert agent.sees(found, last_common=last_common).failed_checks == failed
