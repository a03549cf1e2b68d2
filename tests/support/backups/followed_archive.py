"""An archive in a local directory whose records a test appends one by one, with a standby that follows it."""

from ccf_operator.backup.archive.following import Follower
from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import Claim, Segment
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.archive import ArchiveOrder, Site
from ccf_operator.contract.backup_order import Location
from support.backups.copies import chunk, copy, order, store_in
from support.ledgers.written_service import WrittenService

EAST = ArchiveOrder(location=Location("bank"), network="bank", namespace="default", site=Site(uid="e", name="east"))
WEST = EAST.model_copy(update={"site": Site(uid="w", name="west"), "volume": "standby"})


def entries_of(volume):
    """Return the bytes of each entry in generation 0."""
    lineage, found = read_lineage([volume / "gen-0/ledger"]), []
    for file in (*lineage.committed, *lineage.tail):
        content, at = file.path.read_bytes(), 8
        while at < (int.from_bytes(content[:8], "little") or len(content)):
            found.append(content[at : (at := at + 8 + int.from_bytes(content[at + 2 : at + 8], "little"))])
    return found


def write(service):
    service.write_transactions(2)
    service.sign()


def recover_from_first_chunk(archive, service):
    for name in ("ledger_5-10.committed", "ledger_11"):
        (archive.source / "gen-0/ledger" / name).unlink()
    later = WrittenService(archive.source / "gen-0/ledger")
    later.store.secrets = service.store.secrets
    later.recover()
    later.service_status("Open")
    chunk(later, 3)
    later.close()
    for path in (archive.source / "gen-0/ledger").glob("*.recovery"):
        path.rename(path.with_suffix(""))
    archive.index()


class FollowedArchive:
    def __init__(self, root):
        self.source, self.standby, self.bucket = root / "source", root / "standby", root / "store/bank"
        self.standby.mkdir()
        self.store, self.now, self.fetched = store_in(self.bucket), 0.0, []
        self.log = LogWriter(self.store, lambda: self.now)

    def index(self):
        assert copy(self.source, self.store, order("index", verify=False)).problem is None
        self.log.append_index(EAST, self.store.manifest("index"))
        self.store.remove_manifest("index")

    def segment(self, change=bytes):
        """Archive the source up to its last signature, and return the record's path."""
        found, start = survey([self.source / "gen-0/ledger"]), self.log.head.seqno
        body = change(b"".join(entries_of(self.source)[start : found.last_signed.seqno]))
        segment = Segment(service=found.service_key, first_seqno=start + 1, tx_id=found.last_signed)
        return self.bucket / record_path(self.log.append(EAST, segment, body).number)

    def compact(self):
        self.log.compact()
        self.now += 60
        self.log.compact()

    def fail_over(self):
        self.log.settle(WEST, Claim(fenced_epoch=self.log.head.ownership.epoch))

    def follower(self, **changes):
        log = LogReader(self.store, lambda: self.now)
        return Follower(self.standby, WEST.model_copy(update=changes), log, self.store, self.say, lambda: self.now)

    def say(self, event, **fields):
        if event == "fetching":
            self.fetched.append(fields["file"])
