"""A stand-in for the XML API of Google Cloud Storage: a translator in front of a real S3 server.

obstore cannot write to fake-gcs-server 1.56.1. It uses the XML API, where that server answers a plain PUT with
"400 invalid uploadType" and has no multipart uploads.

The XML API is modeled on S3, so the S3 server stores, lists and assembles the objects. The translator adds what
differs, as far as backups need it: bearer tokens, `x-goog-if-generation-match: 0`, and the status 404 for the deletion
of a missing object. It shows that the client works end to end, but not that Google's service behaves in this way.
"""

import base64
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

import httpx
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding

from ccf_operator.backup.s3_requests import SignedRequests
from ccf_operator.contract.backup_order import Location, Provider
from integration.bucket import BUCKET, KEY, SECRET
from integration.mock_servers import Request, Response, serving
from support.service_account_keys import EMAIL, private_key

_REFUSED = b"<Error><Code>AuthenticationRequired</Code><Message>Authentication required.</Message></Error>"


@dataclass
class GcsStandIn:
    """It accepts `access_tokens`, and JWTs that the service account signed with the key whose ID is `key_id`."""

    endpoint: str = ""
    key_id: str = "first"
    access_tokens: set[str] = field(default_factory=set)

    @property
    def location(self) -> Location:
        return Location("", BUCKET, self.endpoint, provider=Provider.GCS)

    def accepts(self, token: str) -> bool:
        if token in self.access_tokens:
            return True
        try:
            header, claims, signature = (base64.urlsafe_b64decode(f"{part}==") for part in token.split("."))
            signed = token.rpartition(".")[0].encode()
            private_key(self.key_id).public_key().verify(signature, signed, padding.PKCS1v15(), hashes.SHA256())
        except ValueError, InvalidSignature:
            return False
        found = json.loads(claims)
        is_current = found["iat"] <= time.time() < found["exp"]
        return json.loads(header)["kid"] == self.key_id and found["iss"] == found["sub"] == EMAIL and is_current


class _RawConnection:
    """Takes the place of `s3_requests.Connection`, to return every response as it is."""

    def __init__(self, client: httpx.Client) -> None:
        self._client = client

    def send(self, _what, method, url, headers, body) -> Response:
        response = self._client.request(method, url, headers=headers, content=body)
        return response.status_code, dict(response.headers), response.content


@contextmanager
def serving_gcs(s3_endpoint: str) -> Iterator[GcsStandIn]:
    """Run the translator in front of the S3 server at this URL."""
    stand_in, credentials = GcsStandIn(), {"access_key_id": KEY, "secret_access_key": SECRET, "token": None}
    client = httpx.Client(trust_env=False, timeout=60, verify=False)  # The S3 server does not use TLS.
    connection: Any = _RawConnection(client)

    def answer(request: Request) -> Response:
        if not stand_in.accepts(request.headers.get("authorization", "").removeprefix("Bearer ")):
            return 401, {}, _REFUSED
        url = urlsplit(request.path)
        bucket, _, key = unquote(url.path).removeprefix("/").partition("/")
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        headers = {"range": request.headers["range"]} if "range" in request.headers else {}
        if request.headers.get("x-goog-if-generation-match") == "0":
            headers["if-none-match"] = "*"
        s3: Any = SignedRequests(connection, f"{s3_endpoint}/{bucket}", "us-east-1", lambda: credentials)
        if request.method == "DELETE" and not query:
            existing = s3.send("", "GET", key, {}, {"range": "bytes=0-0"})
            if existing[0] == 404:
                return existing
        return s3.send("", request.method, key, query, headers, request.body)

    with client, serving(answer) as stand_in.endpoint:
        yield stand_in
