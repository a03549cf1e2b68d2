"""The plugin and the agent report an object as missing only if the answer says so."""

import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceError
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed, cluster_failure
from ccf_operator.cli.preflight.findings import Refused
from ccf_operator.cli.preflight.reads import Cluster

KIND = "ccfnetworks.ccf.dev"
NOT_FOUND = "Error from server (NotFound): "


def answer_404(monkeypatch, message):
    async def run(_self, *arguments, stdin=None):
        if "--ignore-not-found" in arguments:  # kubectl hides every 404.
            return ""
        raise KubectlFailed(NOT_FOUND + message)

    monkeypatch.setattr(Kubectl, "run", run)


@pytest.mark.parametrize("message", [f'{KIND} "bank" not found', 'namespaces "bank" not found'])
async def test_object_is_missing_if_the_404_names_it_or_its_namespace(monkeypatch, message):
    answer_404(monkeypatch, message)
    assert await Kubectl().get(KIND, "bank") is None
    assert await Cluster(Kubectl()).get(KIND, "bank", "bank") is None


@pytest.mark.parametrize(
    "message",
    [
        pytest.param(f"the server could not find the requested resource (get {KIND} bank)", id="until 1.37"),
        pytest.param("404 page not found", id="from 1.38"),
    ],
)
async def test_kind_that_is_only_in_the_discovery_cache_is_reported_as_a_missing_crd(monkeypatch, message):
    answer_404(monkeypatch, message)
    with pytest.raises(KubectlFailed) as raised:
        await Kubectl().get(KIND, "bank")
    assert "CRDs are missing" in cluster_failure(raised.value).fix
    assert isinstance(await Cluster(Kubectl()).get(KIND, "bank", "bank"), Refused)


@pytest.mark.parametrize(
    ("status", "code", "is_absent"),
    [
        pytest.param(404, "VoteNotFound", True, id="missing ballot"),
        pytest.param(404, "ResourceNotFound", True, id="missing share"),
        pytest.param(404, "FrontendNotOpen", False, id="node that is not ready"),
        pytest.param(404, "Unexplained", False, id="answer that is not from CCF"),
        pytest.param(503, "PrimaryNotFound", False, id="election"),
    ],
)
def test_only_a_404_from_an_open_ccf_frontend_shows_that_a_record_is_absent(status, code, is_absent):
    assert GovernanceError("GET /gov/x", status, code, "").is_absent is is_absent
