"""Imitates a network plugin that refuses the connections of a new pod until it has learned the pod's address."""

import socket

import pytest


def refuse_first_connections(monkeypatch: pytest.MonkeyPatch, count: int = 3) -> None:
    """Refuse the first connections of this process, as kube-router's REJECT rule does."""
    connect, refusals = socket.create_connection, iter(range(count))

    def connect_when_admitted(*arguments, **options):
        if next(refusals, None) is not None:
            raise ConnectionRefusedError(111, "Connection refused")
        return connect(*arguments, **options)

    monkeypatch.setattr(socket, "create_connection", connect_when_admitted)
