"""Lists the earlier versions of objects in a versioned S3 bucket. Every bucket with Object Lock is versioned."""

from __future__ import annotations

from ccf_operator.backup.s3_listing import ENCODED_KEYS, decoded_key
from ccf_operator.backup.s3_requests import SignedRequests, parse_xml, required_text
from ccf_operator.backup.store_client import Version
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_report import Failure


def earlier_versions(requests: SignedRequests, prefix: str, start: str) -> list[Version]:
    """Return the versions that are not current, of the objects under `prefix` whose paths begin with `start`.

    The versions of each object are ordered newest first, as S3 lists them. Raises StoreFailed.
    """
    what, found, after = f"the versions of {start}", [], dict[str, str]()
    while True:
        query = {"versions": "", "prefix": prefix + start, **ENCODED_KEYS, **after}
        _, content = requests.send(what, "GET", "", query, {})
        page = parse_xml(what, content)
        found += [
            Version(
                decoded_key(page, required_text(what, one, "Key")).removeprefix(prefix),
                required_text(what, one, "VersionId"),
            )
            for one in page.iterfind("{*}Version")
            if one.findtext("{*}IsLatest") != "true"
        ]
        if page.findtext("{*}IsTruncated") != "true":
            return found
        following = {"key-marker": decoded_key(page, required_text(what, page, "NextKeyMarker"))}
        if version := page.findtext("{*}NextVersionIdMarker"):
            following["version-id-marker"] = version
        if following == after:
            raise StoreFailed(Failure.STORE_FAILING, f"The listing of {what} does not advance.")
        after = following
