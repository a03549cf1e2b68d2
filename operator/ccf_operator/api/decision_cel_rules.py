"""This module holds the CEL rules of CCFRecoveryDecision, keyed by field path as in `api.cel_rules`."""

from __future__ import annotations

from ccf_operator.api.cel_rules import Rule

DECISION_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec": (
        Rule("self == oldSelf", "The spec of a CCFRecoveryDecision cannot be changed. Create a new decision instead."),
        Rule(
            "!(self.action in ['Exclude', 'Pin']) || has(self.volume)",
            "The actions Exclude and Pin require a volume. Add volume: <name of the PVC>.",
        ),
        Rule(
            "!has(self.volume) || self.action in ['Exclude', 'Pin', 'Adopt']",
            "Only the actions Exclude, Pin and Adopt accept a volume. Remove volume, or use one of these actions.",
        ),
    ),
}
