"""A store continues after a reset connection and after a rotation of its mounted settings."""

import base64

import pytest

from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import Interrupted, StoreFailed
from ccf_operator.contract.backup_order import AUTHORITIES, PROXY_PASSWORD, PROXY_USERNAME
from unit.backup.small_s3 import mounted_keys, serving_small_s3

pytestmark = pytest.mark.component

REQUESTS = {
    "get": lambda client: client.get("a/b", "b"),
    "put": lambda client: client.put("a/b", b"x"),
    "list": lambda client: list(client.pages("a")),
    "delete": lambda client: client.delete("a/c"),
}


@pytest.fixture
def s3():
    with serving_small_s3() as server:
        server.store("bank/a/b", b"x")
        yield server


def test_conditional_write_is_repeated_after_a_reset_but_not_forever(s3, tmp_path):
    client = open_store(s3.location(), mounted_keys(tmp_path)).client
    s3.resets = 5
    with pytest.raises(Interrupted):
        client.create("claim", b"x", atomic=True)
    client.create("claim", b"x", atomic=True)
    assert (s3.objects["bank/claim"], s3.requests[-1].headers["if-none-match"]) == (b"x", "*")


@pytest.mark.parametrize("kind", REQUESTS)
def test_next_request_uses_a_rotated_key_and_proxy_password(s3, tmp_path, kind):
    keys = mounted_keys(tmp_path)
    (keys / PROXY_USERNAME).write_text("user")
    (keys / PROXY_PASSWORD).write_text("old")
    client = open_store(s3.location(proxy=s3.endpoint), keys).client
    REQUESTS[kind](client)
    for name in (PROXY_PASSWORD, "AWS_ACCESS_KEY_ID"):
        (tmp_path / name).write_text("new")
        (tmp_path / name).replace(keys / name)
    REQUESTS[kind](client)
    headers = s3.requests[-1].headers
    assert base64.b64decode(headers["proxy-authorization"].split()[1]) == b"user:new"
    assert "Credential=new/" in headers["authorization"]


def test_invalid_ca_bundle_is_reported_until_it_is_corrected(s3, tmp_path):
    client = open_store(s3.location(), keys := mounted_keys(tmp_path)).client
    (keys / AUTHORITIES).write_text("not a certificate")
    for _ in range(2):
        with pytest.raises(StoreFailed, match="CA bundle"):
            client.probe("a/b")
    (keys / AUTHORITIES).unlink()
    client.probe("a/b")
