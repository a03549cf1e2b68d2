"""A helper pod has forms that a policy admits if it admits the nodes."""

from datetime import UTC, datetime

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.cli.preflight.sample_objects import samples
from ccf_operator.render.helper_pod_builder import CORDONED, helper_pod_forms
from ccf_operator.render.helper_pods import comparer_pod, spare_scrubber_pod
from support.specs.orders import NETWORK, order_of, spec

DEDICATED = {"key": "dedicated", "operator": "Exists"}
RESOURCES = {"requests": {"cpu": "2", "memory": "4Gi"}, "limits": {"cpu": "2", "memory": "4Gi"}}


def forms_of_comparer(**pods):
    """Return, for each form, whether it has the memory of the nodes, and its tolerations."""
    wanted = order_of(Command.RECOVER, pods={"resources": RESOURCES, **pods})
    manifest = comparer_pod(wanted.spec, NETWORK, "operator:1", wanted.record)
    return [
        (form["spec"]["containers"][0]["resources"]["requests"]["memory"] == "4Gi", form["spec"]["tolerations"])
        for form in helper_pod_forms(manifest, wanted.spec.pods, [])
    ]


def test_first_form_tolerates_a_cordon_and_the_last_has_only_tolerations_of_the_nodes():
    network = spec(pods={"tolerations": [DEDICATED]})
    helpers = [one for one in samples(network, NETWORK, "operator:1", [], datetime.now(UTC)) if one.is_helper]
    forms = {one.id: helper_pod_forms(one.manifest, network.pods, []) for one in helpers}
    for name in ("pod.copier", "pod.sender", "pod.backfill", "pod.scrubber", "pod.comparer"):
        assert CORDONED in forms[name][0]["spec"]["tolerations"], name
    for name, (*_, last) in forms.items():
        assert last["spec"]["tolerations"] == [DEDICATED], name


def test_resources_change_before_the_toleration_is_removed():
    assert forms_of_comparer() == [(False, [CORDONED]), (True, [CORDONED]), (False, []), (True, [])]


def test_resources_that_the_user_chose_are_kept():
    assert forms_of_comparer(helperResources={"requests": {"memory": "1Gi"}}) == [(False, [CORDONED]), (False, [])]


def test_toleration_is_kept_if_the_nodes_have_it():
    assert len(forms_of_comparer(tolerations=[CORDONED])) == 2


@pytest.mark.parametrize(("has_network", "count"), [(True, 2), (False, 1)])
def test_pod_without_the_toleration_has_no_duplicate_form(has_network, count):
    network = spec(pods={"resources": RESOURCES})
    manifest = spare_scrubber_pod(network, NETWORK, "operator:1", "volume", 1)
    assert len(helper_pod_forms(manifest, network.pods if has_network else None, [])) == count
