"""The entry at which private recovery stopped, from the output of a node."""

import pytest

from ccf_operator.ccf.failure_log import failure_in, task_failure_in, undecryptable_seqno
from unit.ccf.log_ends import NO_SPACE, in_json, recorded, reported

STOPPED = "Private recovery did not reach public ledger seqno: 3007/3405"


def failed_task():
    return recorded("full-disk-backup").replace(NO_SPACE, f"Ledger operations task failed with exception: {STOPPED}")


@pytest.mark.parametrize("written", [str, in_json], ids=["text", "JSON"])
def test_entry_after_the_last_replayed_one_is_found_in_a_log(written):
    assert undecryptable_seqno(task_failure_in(written(failed_task()))) == 3008


def test_entry_is_found_in_the_report_of_the_kubelet():
    assert undecryptable_seqno(failure_in(reported(failed_task()))) == 3008


def test_entry_is_found_in_an_uncaught_exception():
    output = f"terminate called after throwing an instance of 'std::logic_error'\n  what():  {STOPPED}\n"
    assert undecryptable_seqno(failure_in(output)) == 3008


@pytest.mark.parametrize("failure", [NO_SPACE, STOPPED.partition("07/")[0], "Failed to initiate private recovery"])
def test_other_or_truncated_failure_names_no_entry(failure):
    assert undecryptable_seqno(failure) is None
