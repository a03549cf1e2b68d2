"""A refused pod update is quoted with only the names of the changed fields."""

import pytest

from ccf_operator.cli.preflight.admission import DryRunContext
from ccf_operator.cli.preflight.findings import Refused
from ccf_operator.cli.preflight.grouping import grouped
from ccf_operator.cli.preflight.node_updates import judge_update
from ccf_operator.model.refused_updates import changed_fields, helpful_part
from model.admission import REFUSED_UPDATE

WITHOUT_DIFF = REFUSED_UPDATE.splitlines()[0]
GO_VALUES = """
  core.PodSpec{
  \tContainers: []core.Container{
  \t\t{
  \t\t\t... // 5 identical fields
  \t\t\tEnv: []core.EnvVar{
  \t\t\t\t{Name: "A", Value: "1"},
+ \t\t\t\t{Name: "B", Value: "2"},
  \t\t\t},
  \t\t},
  \t},
- \tDNSPolicy:     "ClusterFirst",
+ \tDNSPolicy:     "Default",
  }
"""


def as_in_the_plugin(error):
    return "; ".join(line.strip() for line in error.splitlines() if line.strip())


@pytest.mark.parametrize("reported", [str, as_in_the_plugin])
@pytest.mark.parametrize(
    ("error", "fields"),
    [(REFUSED_UPDATE, ["dnsConfig", "env", "sizeLimit"]), (WITHOUT_DIFF + GO_VALUES, ["dnsPolicy", "env"])],
    ids=["JSON", "Go values"],
)
def test_changed_fields_are_named_as_in_a_manifest(reported, error, fields):
    assert changed_fields(reported(error)) == fields


@pytest.mark.parametrize("error", [WITHOUT_DIFF, "pods is forbidden:\n- Quota: exceeded"])
def test_error_without_known_fields_is_quoted_whole(error):
    assert helpful_part(error) == error


def test_check_keeps_a_finding_for_each_pod_and_prints_them_once(wording):
    pods = [{"metadata": {"name": f"bank-0f1e2-{number}"}} for number in range(3)]
    errors = [REFUSED_UPDATE.replace("bank-0f1e2-0", pod["metadata"]["name"]) for pod in pods]
    findings = [
        judge_update(pod, Refused(as_in_the_plugin(error)), DryRunContext())
        for pod, error in zip(pods, errors, strict=True)
    ]
    [group] = grouped(findings)
    [(_, line)] = group.lines
    assert all(pod["metadata"]["name"] in line for pod in pods)
    assert "CREATE" in group.fix
    assert f"{line}\n{group.fix}" == wording
