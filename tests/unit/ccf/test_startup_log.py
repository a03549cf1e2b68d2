"""No part of a node's startup log keeps a Secret. Every secret value here contains a tilde."""

import json

import pytest

from ccf_operator.ccf.startup_log import termination_message_without_environment, without_environment

TIME = "2026-12-25T19:13:03.603795Z"
VARIABLES = {"A": '~"~\\', "b.c": json.dumps({"~": "~"}, indent=2), "D": "~ Environment: {~", "Z": "~"}
MESSAGES = (
    'CLI args: "app" "~"\n~" "--config" "config.json"',
    'Configuration file config.json:\n{\n  "file": "kept.json"\n}',
    f"Environment: {json.dumps(VARIABLES, indent=2)}\n",
    "the cause",
)
TEXT = "".join(f"{TIME}        0   [info ] CCF/src/host/run.cpp:1 | {message}\n" for message in MESSAGES)
JSON = "".join(json.dumps({"h_ts": TIME, "msg": message}, separators=(",", ":")) + "\n" for message in MESSAGES)

each_format = pytest.mark.parametrize("log", [TEXT, JSON], ids=["text", "json"])


@each_format
@pytest.mark.parametrize("prefix", ["", f"{TIME} ", f"[pod/bank-0/ccf] {TIME} "])
def test_only_the_arguments_and_the_environment_are_removed(log, prefix):
    clean = without_environment("".join(prefix + line for line in log.splitlines(keepends=True)))
    assert "~" not in clean
    assert "kept.json" in clean
    assert "the cause" in clean


@each_format
def test_log_that_is_cut_at_any_byte_keeps_no_value(log):
    for position in range(log.index("the cause")):
        end = without_environment(log[position:])
        assert "~" not in end
        assert "the cause" in end
    for position in range(log.index("Configuration"), len(log)):
        assert "~" not in without_environment(log[:position])


def test_json_log_stays_valid():
    assert len([json.loads(line) for line in without_environment(JSON).splitlines()]) == len(MESSAGES)


def test_termination_message_loses_the_middle_of_a_value_but_keeps_a_long_error():
    assert termination_message_without_environment("~" * 1024) == ""
    assert termination_message_without_environment("x" * 2000 + " failed\n").endswith(" failed\n")


@pytest.mark.parametrize("ending", ["", '"}'], ids=["text", "json"])
@pytest.mark.parametrize("cause", ["No space left on device", "InvalidQuote"])
def test_termination_message_keeps_a_cause_whose_line_starts_before_it(cause, ending):
    message = f"iled: {cause}{ending}\nStack trace:\n" + "  #1: frame\n" * 160
    assert termination_message_without_environment(message) == message


@each_format
def test_termination_message_that_is_cut_at_both_ends_keeps_no_value(log):
    rest = log[log.index("~", log.index("Environment")) :]
    for end in range(len(rest)):
        assert "~" not in termination_message_without_environment("~" * 1024 + rest[:end])
