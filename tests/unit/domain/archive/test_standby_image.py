"""Each condition under which a standby's image counts as able to take over holds by itself."""

import pytest

from ccf_operator.api.image_status import ImageProblem, ImageRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.api.site_status import SiteRole, SiteStatus
from ccf_operator.domain.archive.readiness import awaits_probe, image_problem, probe_failure
from support.domain.given import START, context, service, spec, status

VERSION = "7.0.0-dev5"
NO_VERSION_IN_SPEC = spec(ccfVersion=None)
READY = {"reason": Reason.FOLLOWING, "observed_generation": 1}


def probed(**found):
    return {"images": [ImageRecord(image="ccf:7", at=START, detail="details", **found)]}


def site(network=None, role=SiteRole.STANDBY, **observed):
    return context(status(archive=SiteStatus(role=role), **(network or {})), **observed)


def test_image_that_is_older_than_the_archived_ledger_cannot_take_over():
    written = service(versions=LedgerVersions(oldest="7.0.22", newest="7.0.22", running="7.0.22"))
    assert "cannot recover the archived ledger" in image_problem(site(probed(version=VERSION) | {"service": written}))


def test_image_without_a_record_is_neither_usable_nor_broken():
    assert "not been probed" in image_problem(site())
    assert probe_failure(site()) is None


SILENT_NOW = probed(version=VERSION, problem=ImageProblem.SAYS_NOTHING)


def test_image_that_no_longer_reports_its_version_is_broken():
    assert probe_failure(site(SILENT_NOW, spec=NO_VERSION_IN_SPEC)) == "details"


NOT_BROKEN = {
    "reports its version": site(probed(version=VERSION), spec=NO_VERSION_IN_SPEC),
    "never reported a version": site(probed(problem=ImageProblem.SAYS_NOTHING), spec=NO_VERSION_IN_SPEC),
    "spec states the version": site(SILENT_NOW),
    "active site": site(probed(problem=ImageProblem.NOT_STARTED), SiteRole.ACTIVE),
}


@pytest.mark.parametrize("network", NOT_BROKEN.values(), ids=NOT_BROKEN)
def test_other_probe_result_is_no_failure_of_a_standby(network):
    assert probe_failure(network) is None


AWAITED = {
    "was not Ready": site({"observed_generation": 1}),
    "spec has changed": site(READY, generation=2),
    "version is unknown": site(READY, spec=NO_VERSION_IN_SPEC),
}


@pytest.mark.parametrize("standby", AWAITED.values(), ids=AWAITED)
def test_standby_waits_for_the_first_probe(standby):
    assert awaits_probe(standby)


def test_standby_does_not_wait_if_it_is_probed_or_was_ready_before_an_upgrade():
    assert not awaits_probe(site(probed(version=VERSION)))
    assert not awaits_probe(site(READY))
