"""An S3 server with one account for each site. Only this host and the local test cluster can reach it."""

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Self
from urllib.parse import urlsplit

from e2e.cluster.layout import HOST_ADDRESS
from e2e.harness.kubectl import Kubectl, Object
from integration.bucket import BUCKET, SECRET, administer, authority_and_certificate, serving_bucket
from integration.minio import requests_to

READ = ("s3:GetObject", "s3:ListBucket")
WRITE = (*READ, "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload")

_ACCOUNT_COLUMN, _OPERATION_COLUMN = 5, 7


class SharedBucket:
    """A context manager that runs the server with TLS, and keeps its files in `directory`."""

    def __init__(self, directory: Path) -> None:
        self._directory, self._log = directory, directory / "access.log"
        self._authority, self._tls = authority_and_certificate(directory, HOST_ADDRESS)
        self._server = ExitStack()
        self._endpoint = ""
        self._actions: dict[str, tuple[str, ...]] = {}

    def __enter__(self) -> Self:
        self._start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._server.close()

    @contextmanager
    def outage(self) -> Iterator[None]:
        """Stop the server during the block."""
        self._server.close()
        yield
        self._start()

    def allow(self, account: str, actions: tuple[str, ...]) -> None:
        """Set the only actions that an account may perform. Create the account if needed."""
        if account not in self._actions:
            administer(self._endpoint, "create-user", "--access", account, "--secret", SECRET, "--role", "user")
        self._actions[account] = actions
        resources = [f"arn:aws:s3:::{BUCKET}", f"arn:aws:s3:::{BUCKET}/*"]
        statements = [
            {"Effect": "Allow", "Principal": name, "Action": allowed, "Resource": resources}
            for name, allowed in self._actions.items()
        ]
        policy = json.dumps({"Statement": statements}).encode()
        requests_to(self._endpoint, BUCKET, self._authority).send("the policy", "PUT", "", {"policy": ""}, {}, policy)

    def destination(self, kubectl: Kubectl, account: str) -> Object:
        """Create a Secret with an account's keys, and return a location that uses it."""
        keys = {"AWS_ACCESS_KEY_ID": account, "AWS_SECRET_ACCESS_KEY": SECRET, "ca.crt": self._authority}
        kubectl.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "stringData": keys})
        bucket = {
            "bucket": BUCKET,
            "endpoint": self._endpoint,
            "credentialsSecretRef": {"name": "keys"},
            "certificateAuthority": {"secretKeyRef": {"name": "keys", "key": "ca.crt"}},
        }
        return {"s3": bucket, "prefix": "bank"}

    def requests(self, account: str) -> Counter[str]:
        """Count an account's requests in the server's access log, by operation, such as `PutObject`."""
        rows = (row for line in self._log.read_text().splitlines() if len(row := line.split()) > _OPERATION_COLUMN)
        return Counter(row[_OPERATION_COLUMN].removeprefix("s3_") for row in rows if row[_ACCOUNT_COLUMN] == account)

    def _start(self) -> None:
        options = [*self._tls, "--keep-alive", "--iam-dir", str(self._directory), "--access-log", str(self._log)]
        server = serving_bucket(self._directory, *options, host=HOST_ADDRESS, port=urlsplit(self._endpoint).port or 0)
        self._endpoint = self._server.enter_context(server)
