"""No node receives an endpoint pattern that CCF cannot compile."""

import json
import re

import pytest

from ccf_operator.api.endpoint_patterns import unusable_patterns
from ccf_operator.api.node_status import Command
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.render.ccf_config import config_json
from support.domain import given
from support.specs.additions import DEBUG
from support.specs.endpoint_patterns import FOUND_BY_THE_OPERATOR, MISREAD, REFUSED_AT_ADMISSION, USABLE
from support.specs.orders import order_of
from unit.domain.presentation.running_network import running


def served_paths(command, patterns):
    order = order_of(command, extraInterfaces=[DEBUG | {"acceptedEndpoints": patterns}])
    [pattern] = json.loads(config_json(order))["network"]["rpc_interfaces"]["debug"]["accepted_endpoints"]
    return [path for path in ("/app/{id}", "/node/state", "/node/join") if re.fullmatch(pattern, path)]


@pytest.mark.parametrize("pattern", USABLE + MISREAD)
def test_pattern_that_compiles_is_kept(pattern):
    assert unusable_patterns([pattern]) == {}


@pytest.mark.parametrize("pattern", REFUSED_AT_ADMISSION + FOUND_BY_THE_OPERATOR)
def test_pattern_that_does_not_compile_is_found(pattern):
    assert list(unusable_patterns(["/app/.*", pattern, "/node/.*"])) == [1]


def test_check_ends_for_many_ambiguous_sets_before_a_fault():
    assert list(unusable_patterns(["[a-]" * 60 + "{id}"])) == [0]


def test_patterns_of_an_interface_share_the_size_limit():
    large = f"({'a' * 60}){{1000}}"
    assert list(unusable_patterns([large, large, "/node/.*"])) == [1]


@pytest.mark.parametrize("command", Command)
def test_node_serves_only_the_usable_patterns(command):
    assert served_paths(command, ["/app/{id}", "/node/.*"]) == ["/node/state"]
    assert served_paths(command, ["/app/{id}"]) == []


def test_pattern_cannot_close_the_group_that_excludes_the_join_endpoint():
    assert list(unusable_patterns(["[])|.*|(]"])) == [0]


def test_status_names_the_omitted_pattern():
    spec = given.spec(extraInterfaces=[DEBUG | {"acceptedEndpoints": ["/node/.*", "/app/{id}"]}])
    [obstacle] = find_obstacles(given.context(running(), spec=spec))
    assert obstacle.reason == "EndpointPatternUnusable"
    assert "spec.extraInterfaces[0].acceptedEndpoints[1]" in obstacle.message
