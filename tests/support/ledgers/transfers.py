"""History sources for a joiner's volume: a transfer from another volume over a real connection, or nothing."""

import threading
from pathlib import Path
from typing import Any

from ccf_operator.stage.joining import HistoryRequest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.transfer import Receiver, TransferFailed, send
from support.ledgers.volumes import silent


def no_transfer(_request: HistoryRequest, _generation: Path) -> bool:
    return False


class VolumeTransfer:
    """Receives history from `source`, which a thread sends. The sender makes up to `senders` attempts."""

    def __init__(
        self,
        source: Path,
        token: str = "t",
        known: str = "t",
        on_file: Any = silent,
        senders: int = 1,
        reading: Reading | None = None,
        patience: float = 30,
    ) -> None:
        self.source, self.token, self.known, self.on_file = source, token, known, on_file
        self.senders, self.reading, self.patience = senders, reading or Reading(), patience
        self.asked: HistoryRequest | None = None
        self.failure: Exception | None = None

    def __call__(self, request: HistoryRequest, generation: Path) -> bool:
        self.asked = request
        listens = threading.Event()

        def say(event: str, **_facts: object) -> None:
            if event == "listening":
                listens.set()

        def run() -> None:
            listens.wait()
            for _ in range(self.senders if port else 0):
                try:
                    send(self.source, 0, self.known, ("127.0.0.1", port[0]), self.on_file)
                    break
                except (TransferFailed, OSError) as error:
                    self.failure = error

        receiver = Receiver("127.0.0.1", 0, self.token, say, self.reading, self.patience)
        port = receiver.ports
        sender = threading.Thread(target=run)
        sender.start()
        try:
            return receiver.receive(request, generation)
        finally:
            listens.set()  # Otherwise the sender waits forever if the receiver fails before it listens.
            sender.join()
