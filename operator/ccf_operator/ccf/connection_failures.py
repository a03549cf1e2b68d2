"""Why nothing was heard of a node, from how the connection to it failed.

How far it got is part of the cause: before a connection the network between is in doubt, after it the process.
"""

from __future__ import annotations

import errno
import os
import socket
import ssl

from ccf_operator.api.node_status import SilenceCause
from ccf_operator.ccf.node_responses import ConnectionFailure
from ccf_operator.ccf.pinned_tls import PeerIdentity
from ccf_operator.model.identity import BadCertificate

WORDS_LIMIT = 200

_NO_WAY = frozenset(
    {
        errno.ENETUNREACH,
        errno.EHOSTUNREACH,
        errno.ENETDOWN,
        errno.EHOSTDOWN,
        errno.EADDRNOTAVAIL,
        errno.EAFNOSUPPORT,
        errno.EPERM,
        errno.EACCES,
    }
)
"""Errors of `connect` by which the kernel says that there is no way, or that a firewall rule forbids it."""


def connection_failure(error: BaseException, peer: PeerIdentity) -> ConnectionFailure:
    """The cause of a failure (one of `http.CONNECTION_FAILURES`, or TimeoutError) to ask this peer."""
    if isinstance(error, TimeoutError):
        if not peer.connected:
            return ConnectionFailure(SilenceCause.TIMED_OUT, "connection timed out")
        return ConnectionFailure(SilenceCause.NO_REPLY, _where_it_stopped(peer))
    if isinstance(error, socket.gaierror):
        return ConnectionFailure(SilenceCause.NAME_UNKNOWN, _words(f"name does not resolve: {error.strerror or error}"))
    if isinstance(error, BadCertificate):
        return ConnectionFailure(SilenceCause.TLS, _words(f"TLS: certificate: {error}"))
    if isinstance(error, ssl.SSLError):
        return ConnectionFailure(SilenceCause.TLS, _words(f"TLS: {getattr(error, 'reason', None) or error}"))
    if not peer.connected:
        return _not_connected(error)
    if peer.proven is None:
        return ConnectionFailure(SilenceCause.TLS, "TLS: the connection was closed before the handshake was done")
    return ConnectionFailure(
        SilenceCause.PROTOCOL, _words(f"not the answer of a node: {error}" if str(error) else "closed")
    )


def timed_out(peer: PeerIdentity) -> ConnectionFailure:
    """The cause where time is up for this peer."""
    return connection_failure(TimeoutError(), peer)


def _not_connected(error: BaseException) -> ConnectionFailure:
    if isinstance(error, ConnectionRefusedError):
        return ConnectionFailure(SilenceCause.REFUSED, "connection refused")
    code = error.errno if isinstance(error, OSError) else None
    said = os.strerror(code) if code is not None else str(error) or type(error).__name__
    if code is None or code in _NO_WAY:
        return ConnectionFailure(SilenceCause.UNREACHABLE, _words(f"unreachable: {said}"))
    return ConnectionFailure(SilenceCause.UNREACHABLE, _words(f"no connection: {said}"))


def _where_it_stopped(peer: PeerIdentity) -> str:
    if peer.proven is None:
        return "connected, then nothing: the TLS handshake was never done"
    return "connected, then nothing: no answer to a request"


def _words(text: str) -> str:
    return " ".join(text.split())[:WORDS_LIMIT]
