"""The current code reads the data that each release stored, without loss."""

import json
import shutil

import pytest

from ccf_operator.api.status import Phase
from ccf_operator.api.stored_status import from_stored, to_stored
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.signalling import is_copy, is_written_by_alias
from ccf_operator.backup.restoring import restore
from ccf_operator.backup.verification import verify_stored
from ccf_operator.cli.governance.offline_signing import load, read_signature
from ccf_operator.contract import backup_report
from ccf_operator.contract.site_signals import Challenge, Heartbeat, Standbys
from ccf_operator.contract.volume_annotation import read_annotation, write_annotation
from ccf_operator.controller.network_object import status_of, to_wire
from ccf_operator.domain.default_durability import with_default_durability
from ccf_operator.domain.governance.replaced_certificates import replaced_ends
from ccf_operator.domain.observation import memory_on
from ccf_operator.domain.spec_digests import restore_digest, revision_digest, with_settings
from ccf_operator.kube.parsing.objects import identity_view
from ccf_operator.model.labels import ARCHIVE_ANNOTATION, VOLUME_ANNOTATION
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.backups.copies import store_in, wanted
from support.backups.followed_archive import EAST, WEST
from support.domain.given import claim, context, service, spec, status
from support.ledgers.volumes import fingerprints, plan, silent
from support.releases.released import FIXTURES, RELEASES, copy_volume, lost, read, releases_with, with_current_names
from support.specs.orders import NETWORK

STATUSES = sorted(str(path.relative_to(FIXTURES)) for path in FIXTURES.glob("*/status/*.json"))
WITH_REVISIONS = WITH_BACKUPS = [release for release in RELEASES if release != "7e05a18"]


@pytest.mark.parametrize("release", RELEASES)
def test_release_has_a_status_fixture_for_every_phase(release) -> None:
    phases = {json.loads(path.read_bytes())["phase"] for path in (FIXTURES / release / "status").iterdir()}
    assert phases == set(Phase)


@pytest.mark.parametrize("file", STATUSES)
def test_a_status_loses_no_value(file) -> None:
    stored = json.loads((FIXTURES / file).read_bytes())
    written = to_wire(status_of({"metadata": {}, "status": stored}))
    assert list(lost(with_current_names(stored), written)) == []
    assert from_stored(to_stored(written)) == written


@pytest.mark.parametrize("release", releases_with("status/surpassed.json"))
def test_surpassed_candidate_keeps_its_result(release) -> None:
    attempt = status_of({"metadata": {}, "status": read(release, "status/surpassed.json")}).attempt
    assert [candidate.result for candidate in attempt.candidates].count("Surpassed") == 1


@pytest.mark.parametrize("release", WITH_REVISIONS)
def test_the_same_settings_have_the_same_revision_so_no_node_is_replaced(release) -> None:
    stored = read(release, "status/running.json")["currentRevision"]
    assert revision_digest(with_settings(spec(), stored["settings"])) == stored["digest"]


@pytest.mark.parametrize("is_periodic", [False, True])
@pytest.mark.parametrize("release", WITH_REVISIONS)
def test_default_durability_keeps_the_revision_that_the_release_ran(release, is_periodic) -> None:
    stored = read(release, "status/running.json")
    if is_periodic:  # This is how releases before 0.9.0 stored it.
        stored |= {"periodicByDefault": True, "defaultDurability": None}
    current = stored["currentRevision"]
    wanted = with_default_durability(
        with_settings(spec(), current["settings"]), status_of({"metadata": {}, "status": stored})
    )
    assert wanted.durability == ("Periodic" if is_periodic else "None")
    assert is_periodic or revision_digest(wanted) == current["digest"]


_KEYS = {"credentialsSecretRef": {"name": "keys"}}
RESTORES_OF_3A9EBFB9 = {
    "e410daba2ab1555a": {"source": {"s3": {"bucket": "ledgers", **_KEYS}, "prefix": "bank"}, "backup": "monday"},
    "667f1278ac4dd63d": {"source": {"azure": {"container": "ledgers", "storageAccount": "bank", **_KEYS}}},
    "1168b88ae205e0b5": {"source": {"gcs": {"bucket": "ledgers", "serviceAccountName": "backups"}}},
    "3b733c1c03dd1cd9": {"source": {"persistentVolumeClaim": {"claimName": "backups"}}},
    "5f96df9303e5ab56": {"source": {"volumeSnapshot": {"name": "monday"}}},
}
"""Values of `spec.restore`, by the digest that the code of that release computes."""


@pytest.mark.parametrize("released", RESTORES_OF_3A9EBFB9)
def test_restore_keeps_its_digest_so_an_upgrade_does_not_repeat_it(released) -> None:
    assert restore_digest(spec(restore=RESTORES_OF_3A9EBFB9[released])) == released


@pytest.mark.parametrize("release", RELEASES)
def test_an_annotation_loses_no_value(release) -> None:
    texts = [one[VOLUME_ANNOTATION] for claims in read(release, "annotations.json").values() for one in claims.values()]
    assert texts
    for text in texts:
        assert list(lost(json.loads(text), json.loads(write_annotation(read_annotation(text))))) == []


@pytest.mark.parametrize("release", releases_with("sightings.json"))
@pytest.mark.parametrize(("state", "has_ended"), [("running", False), ("stopped", True)])
def test_an_annotation_keeps_its_sightings_and_the_uid_of_its_pvc(release, state, has_ended) -> None:
    stored = read(release, "sightings.json")
    assert stored[state]
    for text in stored[state]:
        annotation = read_annotation(text)
        assert list(lost(json.loads(text), json.loads(write_annotation(annotation)))) == []
        ended = {name: sighting.ended for name, sighting in annotation.sightings.items()}
        assert ended == dict.fromkeys(stored["nodes"], has_ended)
        assert annotation.claim_uid == json.loads(text)["claimUid"]


@pytest.mark.parametrize("release", releases_with("archive-annotations.json"))
def test_an_archive_annotation_loses_no_value(release) -> None:
    texts = [text for site in read(release, "archive-annotations.json").values() for text in site]
    assert texts
    for text in texts:
        memory = memory_on(claim("ledger", annotations={ARCHIVE_ANNOTATION: text}))
        assert list(lost(json.loads(text), memory.model_dump(mode="json", by_alias=True))) == []


@pytest.mark.parametrize("release", releases_with("identity.json"))
def test_identity_config_map_keeps_the_expiry_times_of_replaced_certificates(release) -> None:
    stored = read(release, "identity.json")
    published, data = stored["configMap"], stored["configMap"]["data"]
    running = status(service=service(certificate=data["service_cert.pem"], public_key=data["fingerprint"]))

    ends = replaced_ends(context(running, identity=identity_view(published)))

    assert [end.isoformat() for end in ends] == stored["replacedEnds"]
    written = identity_config_map(NETWORK, running.service, ends)
    assert list(lost(published["metadata"]["annotations"], written["metadata"]["annotations"])) == []


@pytest.mark.parametrize("release", releases_with("signals.json"))
def test_site_signals_lose_no_value_and_still_match_their_location(release, tmp_path) -> None:
    bucket = shutil.copytree(FIXTURES / release / "archive/store/bank", tmp_path / "bank")
    signals = LogWriter(store_in(bucket)).signals
    found = {kind.name: signals.read(kind).model_dump(mode="json", by_alias=True) for kind in (Heartbeat, Standbys)}
    assert list(lost(read(release, "signals.json"), found)) == []
    assert not is_copy(signals.read(Heartbeat), WEST)
    assert not is_written_by_alias(signals, EAST)


@pytest.mark.parametrize("release", releases_with("challenge.json"))
def test_archive_challenge_loses_no_value(release, tmp_path) -> None:
    bucket = shutil.copytree(FIXTURES / release / "archive/store/bank", tmp_path / "bank")
    challenge = LogWriter(store_in(bucket)).signals.read(Challenge)
    assert list(lost(read(release, "challenge.json"), challenge.model_dump(mode="json", by_alias=True))) == []


@pytest.mark.parametrize("release", RELEASES)
def test_a_volume_is_staged_for_recovery_with_the_same_result(release, tmp_path) -> None:
    volume = copy_volume(release, tmp_path / "volume")
    before = [fingerprints(volume / generation) for generation in ("gen-0", "gen-1")]
    report = stage(volume, plan(2, lineage=(0, 1), history={}), silent)
    assert list(lost(read(release, "volume.json")["staged"], report.to_json())) == []
    assert [fingerprints(volume / generation) for generation in ("gen-0", "gen-1")] == before


@pytest.mark.parametrize("release", RELEASES)
def test_a_volume_is_scanned_and_scrubbed(release, tmp_path) -> None:
    volume, survey = copy_volume(release, tmp_path / "volume"), read(release, "volume.json")["staged"]["survey"]
    found = scan_volume(volume).annotation
    assert (found.lineage, found.service_key, found.recovery_count) == ([0, 1], survey["serviceKey"], 1)
    scrubbed = scrub(volume, volume, ScrubOrder(1, 2, whole=True), silent)
    assert (scrubbed.damage, scrubbed.up_to.seqno) == (None, survey["committedEnd"])


@pytest.mark.parametrize("release", WITH_BACKUPS)
def test_the_report_of_a_backup_is_read(release: str) -> None:
    report = backup_report.parse_report((FIXTURES / release / "backup.json").read_text())
    assert report is not None
    assert (str(report.tx_id), report.missed_seqno) == (read(release, "backup.json")["tx_id"], None)


@pytest.mark.parametrize("release", WITH_BACKUPS)
def test_a_backup_is_verified_and_restored_byte_for_byte(release, tmp_path) -> None:
    store, made = (
        store_in(shutil.copytree(FIXTURES / release / "backup", tmp_path / "store")),
        read(release, "backup.json"),
    )
    for name in ("scratch", "restored"):
        (tmp_path / name).mkdir()
    verified = verify_stored(store, "nightly", tmp_path / "scratch", silent)
    assert (verified.verified, str(verified.tx_id)) == (True, made["tx_id"])
    assert verified.manifest_digest == made["manifest_digest"]

    restored = restore(tmp_path / "restored", wanted("nightly"), store, silent).annotation
    assert (str(restored.high_water_mark), restored.service_key) == (made["tx_id"], made["service_key"])
    committed = {path.name: path.read_bytes() for path in (FIXTURES / release / "volume").glob("*/ledger/*.committed")}
    assert {path.name: path.read_bytes() for path in (tmp_path / "restored/gen-0/ledger").iterdir()} == committed


@pytest.mark.parametrize("release", RELEASES)
def test_a_prepared_message_has_the_same_bytes_to_sign_and_can_be_finished(release, tmp_path) -> None:
    prepared = FIXTURES / release / "prepared"
    message = load(prepared / "vote")
    assert message.message.sig_structure == (prepared / "vote.tbs").read_bytes()
    assert message.sign(read_signature(prepared / "vote.sig")).body == (prepared / "vote.cose").read_bytes()
    message.save(tmp_path / "again")
    assert list(lost(read(release, "prepared/vote"), json.loads((tmp_path / "again").read_bytes()))) == []
