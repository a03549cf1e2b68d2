"""Lists the objects in an S3 bucket, including those with keys that the storage library rejects."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from urllib.parse import unquote_plus
from xml.etree.ElementTree import Element

from ccf_operator.backup.s3_requests import SignedRequests, parse_xml, required_text
from ccf_operator.backup.store_client import Listed
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_report import Failure

ENCODED_KEYS = {"encoding-type": "url"}
"""Asks the server to encode the keys in a listing, because XML cannot contain most control characters."""


def decoded_key(page: Element, key: str) -> str:
    """Decode a key from a listing, unless the server has ignored `ENCODED_KEYS`."""
    return unquote_plus(key) if page.findtext("{*}EncodingType") == "url" else key


def list_objects(requests: SignedRequests, prefix: str, directory: str) -> Iterator[list[Listed]]:
    """Yield the objects in a directory under `prefix`, one page at a time. Raises StoreFailed."""
    what = f"the list of objects in {directory}/"
    query = {"list-type": "2", "prefix": f"{prefix}{directory}/", **ENCODED_KEYS}
    while True:
        page = parse_xml(what, requests.send(what, "GET", "", query, {})[1])
        yield [
            Listed(
                path=decoded_key(page, required_text(what, one, "Key")).removeprefix(prefix),
                size=int(required_text(what, one, "Size")),
                last_modified=datetime.fromisoformat(required_text(what, one, "LastModified")),
            )
            for one in page.iterfind("{*}Contents")
        ]
        if page.findtext("{*}IsTruncated") != "true":
            return
        if (token := required_text(what, page, "NextContinuationToken")) == query.get("continuation-token"):
            raise StoreFailed(Failure.STORE_FAILING, f"The listing of {directory}/ does not advance.")
        query = query | {"continuation-token": token}
