"""Tests how backup pods sign in to Azure and GCS, and how they reach object storage through a proxy.

Every server, token service and proxy is a process or a mock on loopback, and each client gets its address explicitly.
"""

import base64
import hashlib
import json
import os
import ssl
import time
import uuid
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qsl, urlsplit

import obstore
import pytest
from obstore.store import GCSStore

from ccf_operator.backup.azure_credentials import ACCOUNT, CONNECTION_STRING, KEY, SAS_TOKEN
from ccf_operator.backup.gcs_credentials import KEY_FILE, read_key
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import PROXY_PASSWORD, PROXY_USERNAME, Location
from ccf_operator.contract.backup_report import Failure
from integration import azurite as azure
from integration.back_ends import mount_secret
from integration.bucket import BUCKET, KEYS, serving_bucket
from integration.gcs_stand_in import serving_gcs
from integration.mock_servers import forward_proxy, serving
from support.service_account_keys import key_file

SHORT = timedelta(seconds=2)
"""The time limit for requests that are meant to fail, which limits their retries."""


@pytest.fixture(autouse=True)
def clean_environment(monkeypatch, tmp_path):
    inherited = ("AZURE_", "GOOGLE_", "GCE_", "AWS_")
    for name in [one for one in os.environ if one.upper().endswith("_PROXY") or one.startswith(inherited)]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("NO_PROXY", "")  # The code under test can change it.
    monkeypatch.setenv("HOME", str(tmp_path))


@pytest.fixture(scope="module")
def azurite_directory(tmp_path_factory):
    return tmp_path_factory.mktemp("azurite")


@pytest.fixture(scope="module")
def azurite(azurite_directory):
    with azure.serving_azurite(azurite_directory, tls=True) as running:
        yield running


@pytest.fixture(scope="module")
def s3_endpoint(tmp_path_factory):
    with serving_bucket(tmp_path_factory.mktemp("s3")) as endpoint:
        yield endpoint


@pytest.fixture
def gcs(s3_endpoint):
    with serving_gcs(s3_endpoint) as running:
        yield running


@pytest.fixture
def connect(tmp_path):
    """Open a store under a new prefix, with these files in the directory `tmp_path / "mounted"`."""

    def opened(location, files, patience=timedelta(minutes=1), **changes):
        location = replace(location, prefix=uuid.uuid4().hex, **changes)
        return open_store(location, mount_secret(tmp_path / "mounted", files), patience=patience)

    return opened


@pytest.fixture
def check_access(tmp_path):
    def write_read_and_delete(store):
        digest = hashlib.sha256(b"chunk").hexdigest()
        (tmp_path / "chunk").write_bytes(b"chunk")
        store.add_file(tmp_path / "chunk", digest, 5)
        assert list(store.files()) == [digest]
        store.read_file(digest, tmp_path / uuid.uuid4().hex)
        store.remove_file(digest)
        assert store.files() == {}

    return write_read_and_delete


def failure_of(action, *arguments):
    with pytest.raises(StoreFailed) as failed:
        action(*arguments)
    return failed.value


def host_of(url):
    return urlsplit(url).netloc


def test_a_connection_string_with_the_endpoint_is_enough(azurite, connect, check_access):
    text = f"AccountName={azure.ACCOUNT};AccountKey={azure.KEY};BlobEndpoint={azurite.endpoint}/;"
    with forward_proxy(azurite.endpoint) as proxy:  # It would stop a request to the default endpoint.
        files = {CONNECTION_STRING: text, **azurite.trusted}
        check_access(connect(azurite.location, files, endpoint=None, storage_account=None, proxy=proxy.url))


def test_an_open_store_follows_a_rotation_from_a_key_to_a_sas(azurite, connect, check_access, tmp_path):
    store = connect(azurite.location, {ACCOUNT: azure.ACCOUNT, KEY: azure.WRONG_KEY, **azurite.trusted})
    assert failure_of(store.files).failure is Failure.ACCESS_DENIED
    (tmp_path / "mounted" / KEY).unlink()
    (tmp_path / "mounted" / SAS_TOKEN).write_text(f"?{azure.container_sas()}\n")
    check_access(store)


@pytest.mark.parametrize("permissions", ["rl", "rwl"], ids=["no write", "no delete"])
def test_a_sas_without_a_permission_is_denied(azurite, connect, check_access, permissions):
    store = connect(azurite.location, {SAS_TOKEN: azure.container_sas(permissions), **azurite.trusted})
    assert store.files() == {}
    assert failure_of(check_access, store).failure is Failure.ACCESS_DENIED


@pytest.mark.parametrize("form", ["{}", "<Error><Code>Blocked</Code><Message>{}</Message></Error>"])
@pytest.mark.parametrize("status", [302, 400, 403, 404, 502])
def test_no_error_shows_the_signature_of_a_sas(azurite, connect, tmp_path, status, form):
    """Gateways and proxies quote the URL in their error pages."""
    (tmp_path / "chunk").write_bytes(b"")
    digest = hashlib.sha256(b"").hexdigest()
    with serving(lambda request: (status, {}, form.format(urlsplit(request.path).query).encode())) as url:
        store = connect(azurite.location, {SAS_TOKEN: "sig=hidden%2Bhidden&sv=1"}, timedelta(seconds=0.4), endpoint=url)
        errors = [
            failure_of(store.files),
            failure_of(store.add_file, tmp_path / "chunk", digest, 0),
            failure_of(store.read_file, digest, tmp_path / "back"),
        ]
    assert [str(error) for error in errors if "hidden" in str(error)] == []


@pytest.fixture
def entra(azurite, azurite_directory, monkeypatch, tmp_path):
    """Mock Microsoft's token service, and set the variables of Azure's webhook. Yield the file with the pod's token."""

    def answer(request):
        form = dict(parse_qsl(request.body.decode()))
        asked = (request.path, form["client_id"], form["client_assertion"])
        if asked != ("/tenant/oauth2/v2.0/token", "client", "token-of-the-pod"):
            return 400, {}, b'{"error":"invalid_request","error_description":"AADSTS70021: No matching record."}'
        now = int(time.time())
        claims = {"aud": "https://storage.azure.com", "iss": "https://sts.windows.net/tenant/"}
        parts = ({"alg": "RS256", "typ": "JWT"}, {**claims, "iat": now, "nbf": now, "exp": now + 3600}, "signature")
        token = ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)
        return 200, {}, json.dumps({"access_token": token, "expires_in": 3600}).encode()

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(azurite_directory / "cert.pem", azurite_directory / "key.pem")
    (tmp_path / "token").write_text("token-of-the-pod")
    with serving(answer, tls) as url:
        monkeypatch.setenv("AZURE_AUTHORITY_HOST", f"{url}/")
        monkeypatch.setenv("AZURE_CLIENT_ID", "client")
        monkeypatch.setenv("AZURE_TENANT_ID", "tenant")
        monkeypatch.setenv("AZURE_FEDERATED_TOKEN_FILE", str(tmp_path / "token"))
        yield tmp_path / "token"


def test_azure_workload_identity_exchanges_the_current_token_of_the_pod(azurite, entra, connect, check_access):
    store = connect(azurite.location, azurite.trusted, workload_identity=True)
    entra.write_text("a-hidden-token")
    refused = failure_of(store.files)
    assert refused.failure is Failure.ACCESS_DENIED
    assert "AADSTS70021" in str(refused)
    assert "hidden" not in str(refused)
    entra.write_text("token-of-the-pod")
    check_access(store)


def test_a_wrong_azure_key_does_not_fall_back_to_an_injected_identity(azurite, entra, connect):
    store = connect(azurite.location, {KEY: azure.WRONG_KEY, **azurite.trusted})
    assert failure_of(store.files).failure is Failure.ACCESS_DENIED


@pytest.fixture
def metadata_server(gcs, monkeypatch):
    """Mock GKE's metadata server, at both addresses that the library tries. Yield the paths of its requests."""
    asked = []

    def answer(request):
        asked.append(request.path)
        if not gcs.access_tokens:
            return 404, {}, b"Unable to generate access token; IAM returned 404 Not Found"
        return 200, {}, json.dumps({"access_token": "token-of-gke", "expires_in": 3600}).encode()

    gcs.access_tokens.add("token-of-gke")
    with serving(answer, host="127.0.0.2") as url:
        monkeypatch.setenv("GCE_METADATA_HOST", host_of(url))
        monkeypatch.setenv("GCE_METADATA_IP", host_of(url))
        yield asked


@pytest.mark.parametrize("injected", [False, True], ids=["proxy in the spec", "injected proxy"])
def test_gcs_workload_identity_bypasses_the_proxy_for_the_metadata_server(
    gcs, metadata_server, connect, check_access, monkeypatch, injected
):
    with forward_proxy(gcs.endpoint) as proxy:
        if injected:
            monkeypatch.setenv("HTTP_PROXY", proxy.url)
        check_access(connect(gcs.location, {}, workload_identity=True, proxy=None if injected else proxy.url))
    assert len(metadata_server) == 1
    assert set(proxy.targets) == {host_of(gcs.endpoint)}


def test_a_service_account_without_a_google_identity_is_denied(gcs, metadata_server, connect):
    gcs.access_tokens.clear()
    assert failure_of(connect(gcs.location, {}, workload_identity=True).files).failure is Failure.ACCESS_DENIED


def test_a_revoked_gcs_key_is_denied_until_it_is_rotated(gcs, metadata_server, connect, check_access, tmp_path):
    store = connect(gcs.location, {KEY_FILE: key_file("first")})
    check_access(store)
    gcs.key_id = "second"
    assert failure_of(store.files).failure is Failure.ACCESS_DENIED
    (tmp_path / "mounted" / KEY_FILE).write_text(key_file("second"))
    check_access(store)
    assert metadata_server == []


def test_a_gcs_token_has_the_same_content_as_that_of_the_storage_library(tmp_path):
    tokens = []

    def answer(request):
        tokens.append(request.headers["authorization"].removeprefix("Bearer "))
        return 200, {}, b"<ListBucketResult></ListBucketResult>"

    def content(token):
        return [json.loads(base64.urlsafe_b64decode(f"{part}==")) for part in token.split(".")[:2]]

    with serving(answer) as url:
        store = GCSStore(BUCKET, base_url=url, service_account_key=key_file(), client_options={"allow_http": True})
        obstore.list(store).collect()
    expected = content(tokens[0])
    issued = datetime.fromtimestamp(expected[1]["iat"], UTC)
    assert content(read_key(mount_secret(tmp_path / "mounted", {KEY_FILE: key_file()})).token(issued)) == expected


@pytest.fixture(params=["s3", "azure", "gcs"])
def storage(request):
    """A location and its mounted files. Only Azurite uses TLS, for which a proxy opens a tunnel."""
    if request.param == "s3":
        return Location("", BUCKET, request.getfixturevalue("s3_endpoint")), KEYS
    if request.param == "gcs":
        return request.getfixturevalue("gcs").location, {KEY_FILE: key_file()}
    azurite = request.getfixturevalue("azurite")
    return azurite.location, {KEY: azure.KEY, **azurite.trusted}


@pytest.fixture
def proxy(storage):
    with forward_proxy(storage[0].endpoint) as running:
        yield running


def test_the_proxy_in_the_spec_is_used_with_its_password(storage, proxy, connect, check_access, monkeypatch):
    location, files = storage
    proxy.login = "corp\\me:p@ss:/#% é"
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    login = {PROXY_USERNAME: "\ufeffcorp\\me\r\n", PROXY_PASSWORD: "p@ss:/#% é\n"}
    check_access(connect(location, files | login, proxy=proxy.url))
    assert set(proxy.targets) == {host_of(location.endpoint)}


def test_a_wrong_proxy_password_is_denied_but_not_shown(storage, proxy, connect):
    location, files = storage
    proxy.login = "me:right"
    store = connect(location, files | {PROXY_USERNAME: "me", PROXY_PASSWORD: "hidden"}, SHORT, proxy=proxy.url)
    refused = failure_of(store.files)
    assert refused.failure is Failure.ACCESS_DENIED
    assert "proxy" in str(refused).lower()
    assert "hidden" not in str(refused)


def test_error_names_the_proxy_if_it_refuses_the_tunnel(azurite, connect):
    with forward_proxy() as proxy:
        store = connect(azurite.location, {KEY: azure.KEY}, timedelta(seconds=0.4), proxy=proxy.url)
        refused = failure_of(store.files)
    for error in (refused, failure_of(store.files)):
        assert (error.failure, "the proxy" in str(error)) == (Failure.STORE_UNREACHABLE, True)


@pytest.mark.parametrize("no_proxy", ["*.example, 127.0.0.0/8", "*"])
def test_no_proxy_in_the_spec_bypasses_the_proxy(storage, proxy, connect, check_access, no_proxy):
    check_access(connect(*storage, proxy=proxy.url, no_proxy=no_proxy))
    assert proxy.targets == []


@pytest.mark.parametrize(("no_proxy", "is_used"), [(".svc", True), (".svc,127.0.0.1", False)])
def test_injected_proxy_variables_are_followed(storage, proxy, connect, check_access, monkeypatch, no_proxy, is_used):
    monkeypatch.setenv(f"{urlsplit(storage[0].endpoint).scheme.upper()}_PROXY", proxy.url)
    monkeypatch.setenv("NO_PROXY", no_proxy)
    check_access(connect(*storage))
    assert bool(proxy.targets) == is_used
