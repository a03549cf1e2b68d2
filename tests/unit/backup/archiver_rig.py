"""An archiver on a written ledger, a bucket in a directory, and a follower."""

from concurrent.futures import Executor, Future
from pathlib import Path

from obstore.store import LocalStore

from ccf_operator.backup.archive.archiving import Archiver
from ccf_operator.backup.archive.following import Follower
from ccf_operator.backup.archive.log import MARKER
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.shipping import hand_over
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.archive import ArchiveOrder, Site
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.txid import TxID
from support.ledgers.volumes import silent
from support.ledgers.written_service import WrittenService

EAST, WEST = Site(uid="uid-east", name="east"), Site(uid="uid-west", name="west")


class Immediately(Executor):
    def submit(self, work, /):
        done = Future()
        done.set_result(work())
        return done


class Client(StoreClient):
    """Records uploads, and fails them while `is_down` is set."""

    def __init__(self, directory: Path) -> None:
        super().__init__(LocalStore(directory, mkdir=True))
        self.is_down, self.written = False, []

    def _note(self, path: str) -> None:
        if self.is_down:
            raise StoreFailed(Failure.STORE_UNREACHABLE, "Connection refused.")
        if not path.endswith(MARKER):
            self.written.append(path.partition("/")[0])

    def put(self, path, content):
        self._note(path)
        super().put(path, content)

    def create(self, path, content, atomic=False):
        self._note(path)
        super().create(path, content, atomic)


class Rig:
    def __init__(self, root: Path, service: WrittenService) -> None:
        self.root, self.service, self.now = root, service, 0.0
        self.commit: TxID | None = None
        self.client = Client(root / "bucket")
        self.store = BackupStore(self.client)
        (root / "standby").mkdir()
        self.follower = Follower(root / "standby", self.order(site=WEST), LogWriter(self.store), self.store, silent)
        self.start()

    @property
    def end(self) -> TxID:
        return TxID.parse(str(self.service.store.last_signed))

    def order(self, **other) -> ArchiveOrder:
        fields = {"site": EAST, "service": self.service.service_key, "volume": "data", **other}
        return ArchiveOrder(location=Location(prefix="bank"), network="bank", namespace="default", **fields)

    def start(self, volume: str = "volume", **other) -> None:
        self.archiver = Archiver(
            self.order(**other),
            self.root / volume,
            lambda: self.store,
            lambda: self.commit or self.end,
            Immediately(),
            silent,
            lambda: self.now,
        )

    def write(self) -> TxID:
        self.service.write_transactions(3)
        self.service.sign()
        return self.end

    def step(self, after: float = 2.0) -> list[str]:
        """Run one step, and return the directory of each object that it wrote."""
        self.now += after
        self.client.written = []
        self.archiver.step()
        return self.client.written

    def followed(self) -> TxID | None:
        assert self.follower.step().problem is None
        found = survey([self.root / "standby/gen-0/ledger"])
        assert found.sound
        assert found.last_entry == found.last_signed
        return found.last_signed

    def open_chunk(self) -> Path:
        return next(one for one in (self.root / "volume/gen-0/ledger").iterdir() if not one.suffix)

    def hand_over(self, tx_id: TxID):
        return hand_over(self.order(tx_id=tx_id, to_site="west"), self.root / "volume", self.store)
