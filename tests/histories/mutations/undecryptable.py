"""The mutations that the tests of ledgers that cannot be decrypted catch."""

from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false


def _test(name):
    return UnitTest("histories.service.test_undecryptable_ledgers", name, {})


_PIN = _test("test_printed_pin_reopens_the_service_without_a_loss")

MUTATIONS = (
    Mutation(
        50,
        "the attempt continues without a pin",
        "domain.recovery.undecryptable.awaits_pin",
        return_false,
        _PIN,
    ),
    Mutation(
        50,
        "the attempt ends before the logs of its nodes are read",
        "domain.nodes.abort_causes.is_cause_of_abort_awaited",
        return_false,
        _PIN,
    ),
    Mutation(
        50,
        "the next attempt forgets the entry",
        "domain.recovery.crashes.known_undecryptable_seqnos",
        lambda _: [],
        _PIN,
    ),
    Mutation(
        50,
        "the status advises a ledger that replays the entry",
        "domain.recovery.ranking.replays_undecryptable_entry",
        return_false,
        _PIN,
    ),
    Mutation(
        50,
        "a pin alone retries the ledger that has failed",
        "domain.recovery.undecryptable.is_retry",
        return_false,
        _test("test_intact_ledger_is_retried_after_a_failed_read"),
    ),
    Mutation(
        50,
        "a pin waives the loss although the other ledgers do not rule it out",
        "domain.recovery.data_loss.assessment.findings_of_ledgers",
        lambda *_: (),
        _test("test_commit_that_only_the_failed_and_an_unread_ledger_hold_is_a_possible_loss"),
    ),
)
