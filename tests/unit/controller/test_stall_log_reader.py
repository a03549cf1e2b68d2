"""While commits are stalled, the operator reads the backups' recent logs, and the primary's only after a refusal."""

import asyncio
import json

import pytest

from ccf_operator.ccf.rekey_log import has_refused_entry, new_secret_seqnos
from ccf_operator.controller.observe.stall_log_reader import PRIMARY_SECONDS, RECENT_SECONDS, StallLogReader
from ccf_operator.domain.observation import StallLog
from ccf_operator.domain.quorum.rekey_stall import WantedLogs
from ccf_operator.kube.errors import Forbidden

REFUSED, ADDED = "Initialisation of deserialise object failed", "Added new ledger secret at seqno 3008"
WANTED = WantedLogs(backups=("backup",), primary="primary")


def as_text(level, text):
    return f"2027-01-09T22:10:01.000000Z 2   [{level} ] CCF/src/kv/store.h:625               | {text}"


def as_json(level, text):
    return json.dumps({"h_ts": "2027-01-09T22:10:01.000000Z", "thread_id": "2", "level": level, "msg": f"{text}\n"})


@pytest.mark.parametrize("line", [as_text, as_json])
@pytest.mark.parametrize("end", ["", "\n"])
def test_both_log_formats_show_the_rekey_and_the_refusal(line, end):
    log = "\n".join([line("info", ADDED), line("fail", REFUSED), line("info", ADDED.replace("3008", "9"))]) + end
    assert (has_refused_entry(log), new_secret_seqnos(log)) == (True, {9, 3008})


@pytest.mark.parametrize("line", [as_text, as_json])
def test_request_that_quotes_those_lines_shows_nothing(line):
    log = "\n".join(line("info", f"POST /app/{text} 404") for text in (ADDED, REFUSED))
    assert (has_refused_entry(log), new_secret_seqnos(log)) == (False, frozenset())


class Logs:
    def __init__(self, **texts):
        self.texts, self.reads, self.now = texts, [], 0.0
        self.reader = StallLogReader(self.read, clock=lambda: self.now)

    async def read(self, namespace, pod, container, last_lines, last_seconds=None):
        self.reads.append((pod, last_seconds))
        if self.texts[pod] is None:
            raise Forbidden("pods/log is forbidden")
        return self.texts[pod]

    async def after(self, seconds, wanted=WANTED):
        """Return the result of the third reconcile, by which both logs can have been read."""
        self.now += seconds
        for _ in range(3):
            found = self.reader.latest("default", wanted)
            await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}), return_exceptions=True)
        return found


def stalled():
    return Logs(backup=as_text("fail", REFUSED), primary=as_text("info", ADDED))


async def test_log_of_the_primary_is_not_read_for_another_stall():
    logs = Logs(backup="", primary=as_text("info", ADDED))
    assert await logs.after(0) == {"backup": StallLog()}
    assert logs.reads == [("backup", RECENT_SECONDS)]


@pytest.mark.parametrize("later", ["", None], ids=["rotated", "unreadable"])
async def test_rekey_is_remembered_while_the_stall_lasts(later):
    logs = stalled()
    assert await logs.after(0) == {"backup": StallLog(has_refusal=True), "primary": StallLog(new_secrets={3008})}
    logs.texts["primary"] = later
    assert (await logs.after(PRIMARY_SECONDS))["primary"].new_secrets == {3008}
    assert logs.reads.count(("primary", None)) == 2


@pytest.mark.parametrize(("later", "expected"), [("", StallLog()), (None, StallLog(is_unreadable=True))])
async def test_refusal_counts_only_while_the_backup_repeats_it(later, expected):
    logs = stalled()
    await logs.after(0)
    logs.texts["backup"] = later
    assert await logs.after(RECENT_SECONDS) == {"backup": expected}


async def test_nothing_is_remembered_after_the_stall():
    logs = stalled()
    await logs.after(0)
    assert await logs.after(0, WantedLogs(primary="primary")) == {}
