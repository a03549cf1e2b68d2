"""Looks up the messages of the CRDs' CEL rules, so that tests name a rule and do not repeat its wording."""

from ccf_operator.api.cel_rules import RULES


def message_of(place: str, expression: str = "", rules=RULES) -> str:
    """Return the message of the only rule at `place` whose CEL expression contains `expression`."""
    [rule] = [one for one in rules[place] if expression in one.rule]
    return rule.message
