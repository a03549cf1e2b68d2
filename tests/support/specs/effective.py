"""Builds the spec that decisions and renderers take, for tests that do not care about the default durability."""

from ccf_operator.api.durability import Durability
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.default_durability import DefaultDurability, EffectiveSpec


def effective_spec(fields: object, default: Durability = Durability.NONE) -> EffectiveSpec:
    """Validate the spec of a network in which every node has the mode `default`, unless the spec sets another."""
    return EffectiveSpec.of(CCFNetworkSpec.model_validate(fields), DefaultDurability(default, default))
