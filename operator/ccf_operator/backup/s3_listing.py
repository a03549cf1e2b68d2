"""The S3 listings that the storage library lacks: objects with unusual keys, and earlier versions of objects."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from urllib.parse import unquote_plus
from xml.etree.ElementTree import Element

from ccf_operator.backup.s3_requests import SignedRequests, parse_xml, required_text
from ccf_operator.backup.store_client import Listed, Version
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_report import Failure

_ENCODED_KEYS = {"encoding-type": "url"}
"""Asks the server to encode the keys in a listing, because XML cannot contain most control characters."""


def _decoded_key(page: Element, key: str) -> str:
    """Decode a key from a listing, unless the server has ignored `_ENCODED_KEYS`."""
    return unquote_plus(key) if page.findtext("{*}EncodingType") == "url" else key


def list_objects(requests: SignedRequests, prefix: str, directory: str) -> Iterator[list[Listed]]:
    """Yield the objects in a directory under `prefix`, one page at a time. Raises StoreFailed."""
    what = f"the list of objects in {directory}/"
    query = {"list-type": "2", "prefix": f"{prefix}{directory}/", **_ENCODED_KEYS}
    while True:
        page = parse_xml(what, requests.send(what, "GET", "", query, {})[1])
        yield [
            Listed(
                path=_decoded_key(page, required_text(what, one, "Key")).removeprefix(prefix),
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


def earlier_versions(requests: SignedRequests, prefix: str, start: str) -> list[Version]:
    """Return the versions that are not current, of the objects under `prefix` whose paths begin with `start`.

    The versions of each object are ordered newest first, as S3 lists them. Raises StoreFailed.
    """
    what, found, after = f"the versions of {start}", [], dict[str, str]()
    while True:
        query = {"versions": "", "prefix": prefix + start, **_ENCODED_KEYS, **after}
        _, content = requests.send(what, "GET", "", query, {})
        page = parse_xml(what, content)
        found += [
            Version(
                _decoded_key(page, required_text(what, one, "Key")).removeprefix(prefix),
                required_text(what, one, "VersionId"),
            )
            for one in page.iterfind("{*}Version")
            if one.findtext("{*}IsLatest") != "true"
        ]
        if page.findtext("{*}IsTruncated") != "true":
            return found
        following = {"key-marker": _decoded_key(page, required_text(what, page, "NextKeyMarker"))}
        if version := page.findtext("{*}NextVersionIdMarker"):
            following["version-id-marker"] = version
        if following == after:
            raise StoreFailed(Failure.STORE_FAILING, f"The listing of {what} does not advance.")
        after = following
