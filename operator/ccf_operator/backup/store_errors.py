"""Converts the errors of backup storage to failures that name their cause.

The storage library has few exception types, so the cause comes from the text of the server's response. S3, Azure Blob
Storage and the XML API of Google Cloud Storage all return an XML document with a `Code` and a `Message`.
"""

from __future__ import annotations

import errno
import html
import re

from obstore.exceptions import BaseError, PermissionDeniedError, UnauthenticatedError

from ccf_operator.contract.backup_report import Failure


class StoreFailed(Exception):
    """The backup storage was unreachable or rejected a request. This says nothing about the state of a backup.

    `status` is the HTTP status of the response, if there was one.
    """

    def __init__(self, failure: Failure, why: str, status: int | None = None) -> None:
        super().__init__(why)
        self.failure, self.status = failure, status

    @property
    def is_refusal(self) -> bool:
        """Whether the storage works, but does not allow this request."""
        return self.failure in (Failure.ACCESS_DENIED, Failure.REQUEST_REJECTED)


class Locked(StoreFailed):
    """The bucket protects the object for a period, after which it can be deleted."""


class Archived(StoreFailed):
    """The object is in an archive tier, from which it cannot be read."""


class Interrupted(StoreFailed):
    """The connection was reset during a request, which the server may have applied."""


class UnlistableObject(StoreFailed):
    """The storage library abandoned a listing at one object, such as a key with `//` or a loop of symbolic links."""


class translate_errors:
    """Converts errors of the storage library to StoreFailed, with no credentials or signed URLs in the message."""

    def __init__(self, what: str) -> None:
        self._what = what

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        if isinstance(error, BaseError) or _is_not_found(error):
            denied = isinstance(error, PermissionDeniedError | UnauthenticatedError)
            raise request_failed(self._what, str(error), denied) from None
        if type(error).__name__ == "PanicException":  # This is not an Exception, and its text can quote a credential.
            problem = (
                f"The storage client could not build the request for {self._what}. Check the credentials and the "
                "bucket's settings."
            )
            raise StoreFailed(Failure.STORE_UNREACHABLE, problem) from None


_DEBUG_OUTPUT = "\n\nDebug source"


def _is_not_found(error: BaseException | None) -> bool:
    """Return whether the library reports the status 404, which it does for a missing bucket as for a missing object."""
    return isinstance(error, FileNotFoundError) and _DEBUG_OUTPUT in str(error)


def error_code(text: str) -> str | None:
    """Return the error code in a server's response, if it has one."""
    found = re.search(r"<Code>([\w.]+)</Code>|\(code: ([A-Za-z][\w.]*)\)", text.partition(_DEBUG_OUTPUT)[0])
    return found[1] or found[2] if found is not None else None


def request_failed(what: str, error: str, denied: bool = False) -> StoreFailed:
    """Return the exception for a failed request. `error` is the library's message, or has the same form."""
    text, _, debug_output = error.partition(_DEBUG_OUTPUT)
    text = _SIGNATURE.sub("sig=REDACTED", _ATTEMPTS.sub(r"\1: ", " ".join(text.split())))
    if (proxy := re.search(rf"\bConnect,\s+({'|'.join(_PROXY_CAUSES)})\b", debug_output)) is not None:
        text = f"{text}: {_PROXY_CAUSES[proxy[1]]}"
    if "Encountered object with invalid path" in text:
        why = f"The storage request for {what} failed: {text[:300]}. Delete or rename that object."
        return UnlistableObject(Failure.REQUEST_REJECTED, why)
    failure = _failure(text) or (Failure.ACCESS_DENIED if denied else Failure.STORE_UNREACHABLE)
    why = f"The storage request for {what} failed: {_summary(text, debug_output)}"
    if (advice := _scheme_advice(error) or _ADVICE.get(failure)) is not None:
        why = f"{why.rstrip('.')}. {advice}"
    if "kind: Interrupted" in debug_output:
        return Interrupted(failure, why)
    if "Unable to walk dir" in text:
        return UnlistableObject(failure, why)
    kind = Archived if failure is Failure.OBJECT_ARCHIVED else Locked if _LOCKED.search(text) else StoreFailed
    return kind(failure, why, int(status) if (status := _status(text)) else None)


def volume_failure(number: int | None) -> Failure:
    """Return the failure that an `errno` value means on the volume that holds the backups."""
    if number in (errno.ENOSPC, errno.EDQUOT):
        return Failure.STORE_FULL
    if number in (errno.EACCES, errno.EPERM, errno.EROFS):
        return Failure.ACCESS_DENIED
    if number in (errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.ENOTCONN, errno.ETIMEDOUT):
        return Failure.STORE_UNREACHABLE
    return Failure.STORE_FAILING


_LOCKED = re.compile("RetentionPolicyNotMet|ObjectLockedByBucketPolicy|ImmutableDueToPolicy|immutable due to a policy")
"""The errors of Google, Cloudflare and Azure. For a deletion on Azure, the library reports only the message."""
_CODES = {
    Failure.OBJECT_ARCHIVED: "InvalidObjectState|BlobArchived|BlobBeingRehydrated",
    Failure.NO_BUCKET: "NoSuchBucket|ContainerNotFound|ContainerBeingDeleted|FilesystemNotFound",
    Failure.WRONG_REGION: "PermanentRedirect|IllegalLocationConstraintException|IncorrectEndpoint|InvalidRegion",
    Failure.CLOCK_SKEW: "RequestTimeTooSkewed",
    Failure.WRONG_ADDRESSING_STYLE: r"\w*PathStyle\w*|SecondLevelDomainForbidden|VirtualHost\w*Required",
    # S3 has no standard code for full storage.
    Failure.STORE_FULL: r"\w*(QuotaExceeded|StorageFull|InsufficientStorage)\w*",
    Failure.ACCESS_DENIED: (
        r"[\w.]*AccessDenied\w*|InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken\w*|"
        "InvalidIdentityToken|InvalidAuthenticationInfo|InvalidSecurity|XAdminUserNotFound"
    ),
    # These have a 4xx status, but the same request can succeed later.
    Failure.STORE_UNREACHABLE: "RequestTimeout|IncompleteBody",
    Failure.STORE_FAILING: (
        r"BadDigest|XAmzContent\w+Mismatch|NoSuchUpload|OperationAborted|ConditionalRequestConflict|InternalError|"
        "SlowDown"
    ),
    # Google Cloud Storage reports these with the status 403, although the credentials are right.
    Failure.REQUEST_REJECTED: "RetentionPolicyNotMet|ObjectUnderActiveHold",
}
_MESSAGES = {
    Failure.WRONG_REGION: r"redirect without LOCATION|AuthorizationHeaderMalformed.*region|scoped to a valid region",
    Failure.CLOCK_SKEW: r"Request date header too|Signature (expired|not yet current)|in a reasonable timeframe",
    Failure.STORE_FULL: r"No space left",
    Failure.ACCESS_DENIED: (
        # Token services refuse with the status 400. GKE's metadata server uses 404, although no bucket is missing.
        r"\"error\": ?\"(invalid_(client|grant|request|target)|unauthorized_client)\"|"
        r"performing token request: .*status code: 40\d|Proxy Authentication Required"
    ),
}
"""The causes that have no code of their own. They take precedence over the code."""
_STATUSES = {
    Failure.STORE_FULL: "507",
    Failure.ACCESS_DENIED: "40[137]",
    Failure.WRONG_REGION: "301",
    Failure.NO_BUCKET: "404",
    Failure.STORE_UNREACHABLE: "408",
    Failure.STORE_FAILING: r"429|5(?!01)\d\d",
    Failure.REQUEST_REJECTED: r"[45]\d\d",
}
_ADVICE = {
    Failure.OBJECT_ARCHIVED: "Move the backup's objects out of the archive tier.",
    Failure.NO_BUCKET: "Check the name of the bucket or container, and the endpoint.",
    Failure.WRONG_REGION: "Set s3.region to the region of the bucket.",
    Failure.CLOCK_SKEW: "Correct the clock of the Kubernetes node or of the storage server.",
    Failure.WRONG_ADDRESSING_STYLE: "Set s3.addressingStyle to VirtualHosted.",
}


def _scheme_advice(error: str) -> str | None:
    """Return advice if the client and the server disagree about TLS."""
    if re.search("InvalidContentType|WRONG_VERSION_NUMBER", error):
        return "The server does not use TLS. Check whether the endpoint must begin with http://."
    if re.search("HTTP request (was sent )?to (an )?HTTPS", error):
        return "The server requires TLS. Use an endpoint that begins with https://."
    return None


def _failure(text: str) -> Failure | None:
    for patterns, value, match in (
        (_MESSAGES, text, re.search),
        (_CODES, error_code(text) or "", re.fullmatch),
        (_STATUSES, _status(text) or "", re.fullmatch),
    ):
        for failure, pattern in patterns.items():
            if match(pattern, value, re.IGNORECASE):
                return failure
    if "LocalFileSystem" in text:
        number = re.search(r"os error (\d+)", text)
        return volume_failure(int(number[1]) if number is not None else None)
    return None


def _status(text: str) -> str | None:
    found = re.search(r"code: (\d{3})\b", text)
    return found[1] if found is not None else None


_ATTEMPTS = re.compile(r"Error performing (\w+) \S+ in [^\s,]+(?:, after .*? retry_timeout: \S+)? - ")
"""Matches the URL and the retry details in an error, which would otherwise crowd out its cause."""
_SIGNATURE = re.compile(r"sig(=|%3D)[^&\s\"'<]+", re.IGNORECASE)
"""Matches the secret part of an Azure SAS. It is in each request's URL, which a gateway can quote in its response."""
_PROXY_CAUSES = {
    "ProxyAuthRequired": "407 Proxy Authentication Required",
    "TunnelUnsuccessful": "the proxy refused the request or cannot reach the storage",
    "TunnelUnexpectedEof": "the proxy closed the connection",
    "ConnectFailed": "the proxy is unreachable",
}
"""The failures to open a tunnel through a proxy, by their names in the library's debug output."""
_CAUSE = re.compile(r'(InvalidCertificate)\(\s*(\w+)|(?:message|error): "([^"]*)"|\b(TimedOut|IncompleteMessage)\b')
"""Matches the cause of a connection failure, which appears only in the library's debug output."""


def _summary(text: str, debug_output: str) -> str:
    """Return the useful part of an error.

    Of an XML response, that is the code and the message. The rest is dropped because S3 can echo the access key or the
    session token there. The library's debug output is also dropped, except for the cause of a connection failure.
    """
    if "<Code>" in text:
        message = re.search("<Message>(.*?)(?: RequestId:.*?)?</Message>", text)
        head = " ".join(filter(None, (_status(text), error_code(text))))
        return (f"{head}: {html.unescape(message[1])}" if message is not None else head)[:220]
    cause = _CAUSE.search(debug_output) if text.endswith("error sending request") else None
    why = " ".join(filter(None, cause.groups())) if cause is not None else ""
    return (f"{text}: {why}" if why else text)[:300]
