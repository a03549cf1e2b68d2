"""Parses a member agent's policy file."""

import re
from dataclasses import dataclass

import yaml

from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.attestation.policy import AGENT_KEYS, read_policy
from ccf_operator.inputs import limits, strict_yaml
from ccf_operator.inputs.strict_yaml import Invalid, boolean, mapping, require, text
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.connection import parse_url
from ccf_operator.model.durations import Duration

_MOST_URLS = 16


@dataclass(frozen=True)
class AgentPolicy(Settings):
    """The content of a policy file: the settings, except for `member_id`, and the service's further addresses."""

    other_urls: tuple[str, ...] = ()
    site_urls: tuple[str, ...] = ()


def parse_agent_policy(content: bytes, name: str) -> AgentPolicy:
    """Parse a policy file in YAML or JSON. Raises BadInput. `name` is what the error message calls the file."""
    return strict_yaml.parse(content, name, limits.AGENT_POLICY, _policy, "Add the keys mode and attestation")


def _policy(root: yaml.Node) -> AgentPolicy:
    fields = mapping(root, "the policy", AGENT_KEYS)
    require(root, "the policy", fields, ("mode", "attestation"))
    accept = "acceptMinorityThreshold"
    poll_interval = _seconds(fields, "pollInterval", default="1s", least="100ms", most="1h")
    return AgentPolicy(
        mode=_mode(fields["mode"]),
        attestation=read_policy(fields["attestation"], "attestation"),
        old_service_down_for=_seconds(fields, "oldServiceDownFor", default="2m", least="0s", most="720h"),
        other_urls=_urls(fields, "otherUrls"),
        site_urls=_urls(fields, "siteUrls"),
        max_lost_transactions=_accepted_loss(fields["acceptLoss"]) if "acceptLoss" in fields else 0,
        poll_interval=poll_interval,
        max_blind_time=_max_blind_time(fields, poll_interval) if "maxBlindTime" in fields else None,
        accept_minority_threshold=accept in fields and boolean(fields[accept], accept),
    )


def _max_blind_time(fields: dict[str, yaml.Node], poll_interval: float) -> float:
    if (limit := _seconds(fields, "maxBlindTime", default="30m", least="1s", most="720h")) <= poll_interval:
        fix = "Allow enough time for a recovery to start, such as 30m"
        raise Invalid(fields["maxBlindTime"].start_mark, "maxBlindTime must be longer than pollInterval", fix)
    return limit


def _accepted_loss(node: yaml.Node) -> int:
    limit = mapping(node, "acceptLoss", ("maxTransactions",))["maxTransactions"]
    if not re.fullmatch("0|[1-9][0-9]{0,8}", text(limit)):
        problem = "maxTransactions must be a whole number from 0 to 999999999"
        raise Invalid(limit.start_mark, problem, "Write how many transactions a recovery may lose, such as 1000")
    return int(text(limit))


def _mode(node: yaml.Node) -> Mode:
    try:
        return Mode(text(node))
    except ValueError:
        raise Invalid(node.start_mark, "mode must be Act or Observe", "Write one of these two words") from None


def _seconds(fields: dict[str, yaml.Node], key: str, *, default: str, least: str, most: str) -> float:
    if key not in fields:
        return Duration(default).total_seconds()
    try:
        duration = Duration(text(fields[key]))
    except ValueError, OverflowError:
        duration = None
    if duration is None or not Duration(least) <= duration <= Duration(most):
        fix = f"Write whole numbers with the units h, m, s or ms, such as {default}"
        raise Invalid(fields[key].start_mark, f"{key} must be a duration from {least} to {most}", fix)
    return duration.total_seconds()


def _urls(fields: dict[str, yaml.Node], key: str) -> tuple[str, ...]:
    if (node := fields.get(key)) is None:
        return ()
    if not isinstance(node, yaml.SequenceNode) or len(node.value) > _MOST_URLS:
        problem = f"{key} must be a list of at most {_MOST_URLS} URLs"
        raise Invalid(node.start_mark, problem, "List the other addresses of the service, or remove the key")
    return tuple(dict.fromkeys(_url(item, key) for item in node.value))


def _url(node: yaml.Node, key: str) -> str:
    try:
        return parse_url(text(node))
    except BadInput as error:
        raise Invalid(node.start_mark, f"an item of {key} is invalid: {error.problem}", error.fix) from None
