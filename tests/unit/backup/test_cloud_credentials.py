"""Tests how the credentials and settings for Azure and GCS are read. No test here sends a request."""

import base64
import os
from dataclasses import replace
from datetime import timedelta

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.backup import azure
from ccf_operator.backup.azure_credentials import ACCOUNT, CONNECTION_STRING, KEY, SAS_TOKEN, read_credentials
from ccf_operator.backup.gcs_credentials import KEY_FILE, read_key
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import AUTHORITIES, PROXY_USERNAME, Location, Provider
from ccf_operator.contract.backup_report import Failure
from ccf_operator.inputs.user_keys import private_key_pem
from ccf_operator.inputs.user_text import BadInput
from support.service_account_keys import EMAIL, key_file

ACCOUNT_KEY = "hidden+/" * 10 + "hiddeg=="
SAS = "sp=rwdl&se=2999-01-01T00%3A00%3A00Z&sig=hidden%2Bhidden%3D"
PARAMETERS = (("sp", "rwdl"), ("se", "2999-01-01T00:00:00Z"), ("sig", "hidden+hidden="))
CONNECTION = f"DefaultEndpointsProtocol=https;AccountName=bank;AccountKey={ACCOUNT_KEY};EndpointSuffix=cloud.example"
ENDPOINT = "https://bank.blob.cloud.example"
AZURE = Location("prod", "backups", "https://127.0.0.1:1", provider=Provider.AZURE, storage_account="bank")
GCS = Location("prod", "backups", "https://127.0.0.1:1", provider=Provider.GCS)
ENCODINGS = ["utf-8", "utf-8-sig", "utf-16"]


@pytest.fixture(autouse=True)
def without_identity(monkeypatch):
    for name in [one for one in os.environ if one.startswith(("AZURE_", "GOOGLE_"))]:
        monkeypatch.delenv(name)


def mounted(directory, files, encoding="utf-8"):
    for name, text in files.items():
        (directory / name).write_bytes(text.encode(encoding))
    return directory


AZURE_FORMS = {
    "key": (ACCOUNT_KEY, (ACCOUNT_KEY, None, None, None)),
    "wrapped key": (f"{ACCOUNT_KEY[:76]}\n{ACCOUNT_KEY[76:]}", (ACCOUNT_KEY, None, None, None)),
    "SAS": (SAS, (None, PARAMETERS, None, None)),
    "SAS with ?": (f"?{SAS}", (None, PARAMETERS, None, None)),
    "decoded SAS": ("&".join("=".join(pair) for pair in PARAMETERS), (None, PARAMETERS, None, None)),
    "SAS from HTML": (SAS.replace("&", "&amp;"), (None, PARAMETERS, None, None)),
    "SAS URL": (f"{ENDPOINT}/backups?{SAS}", (None, PARAMETERS, "bank", ENDPOINT)),
    "connection string": (CONNECTION, (ACCOUNT_KEY, None, "bank", ENDPOINT)),
    "SAS connection string": (
        f"BlobEndpoint={ENDPOINT};QueueEndpoint=https://q.example;SharedAccessSignature={SAS}",
        (None, PARAMETERS, "bank", ENDPOINT),
    ),
}


@pytest.mark.parametrize(("text", "expected"), AZURE_FORMS.values(), ids=AZURE_FORMS)
@pytest.mark.parametrize("key", [KEY, SAS_TOKEN, CONNECTION_STRING])
def test_an_azure_credential_is_recognized_in_any_key_and_saved_form(tmp_path, key, text, expected):
    for layout in ("{}", " {} \r\n", '"{}"\n', "'{}'"):
        for encoding in ENCODINGS:
            found = read_credentials(mounted(tmp_path, {key: layout.format(text)}, encoding))
            assert (found.key, found.sas, found.account, found.endpoint) == expected
            assert "hidden" not in repr(found)


def test_empty_and_repeated_azure_values_do_not_conflict(tmp_path):
    files = {ACCOUNT: "bank\n", KEY: ACCOUNT_KEY, SAS_TOKEN: "\n", CONNECTION_STRING: CONNECTION}
    found = read_credentials(mounted(tmp_path, files))
    assert (found.key, found.account, found.endpoint) == (ACCOUNT_KEY, "bank", ENDPOINT)


@pytest.mark.parametrize(
    ("endpoint", "files", "expected"),
    [
        (None, {KEY: ACCOUNT_KEY}, "https://bank.blob.core.windows.net"),
        (None, {KEY: CONNECTION}, ENDPOINT),
        (None, {KEY: CONNECTION.replace("AccountName=bank;", "")}, ENDPOINT),
        (None, {KEY: f"FileEndpoint=https://bank.file.cloud.example/;SharedAccessSignature={SAS}"}, ENDPOINT),
        *(
            (None, {SAS_TOKEN: f"https://{host}.cloud.example/backups?{SAS}"}, ENDPOINT)
            for host in ("bank.dfs", "Bank.Blob", "bank.privatelink.blob", "bank-secondary.blob")
        ),
        (None, {SAS_TOKEN: f"https://bank.z07.dfs.example:8443?{SAS}"}, "https://bank.z07.blob.example:8443"),
        (None, {SAS_TOKEN: f"https://my-cdn.blob.test/backups?{SAS}"}, "https://bank.blob.core.windows.net"),
        (None, {KEY: f"QueueEndpoint=https://q.test;AccountKey={ACCOUNT_KEY}"}, "https://bank.blob.core.windows.net"),
        (ENDPOINT, {SAS_TOKEN: f"https://custom.example/backups?{SAS}"}, ENDPOINT),
        ("http://127.0.0.1:1/bank/", {KEY: CONNECTION}, "http://127.0.0.1:1/bank"),
    ],
)
def test_the_azure_endpoint_comes_from_the_spec_then_the_secret(tmp_path, monkeypatch, endpoint, files, expected):
    monkeypatch.setattr(azure, "AzureStore", lambda _container, **settings: settings)
    settings = azure.client(replace(AZURE, endpoint=endpoint), mounted(tmp_path, files), timedelta(seconds=1))
    assert settings["endpoint"] == expected


def test_an_expired_sas_is_denied_with_its_expiry_time(tmp_path):
    with pytest.raises(StoreFailed, match="2001-01-01") as failed:
        open_store(AZURE, mounted(tmp_path, {SAS_TOKEN: SAS.replace("2999", "2001")}))
    assert failed.value.failure is Failure.ACCESS_DENIED


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize(
    ("key", "others"),
    [(KEY_FILE, ["other.json"]), ("cloud", ["..data", AUTHORITIES, PROXY_USERNAME]), ("project-1a2b.json", ["ca.crt"])],
)
def test_a_gcs_key_file_is_found_under_any_unambiguous_name(tmp_path, key, others, encoding):
    files = {key: f"'{key_file()}'\r\n"} | dict.fromkeys(others, "other")
    found = read_key(mounted(tmp_path, files, encoding))
    assert (found.email, found.key_id) == (EMAIL, "first")


def refused_inputs():
    other_key = private_key_pem(ec.generate_private_key(ec.SECP256R1()))
    return {
        "azure: no credential": (AZURE, {ACCOUNT: "bank", KEY: "\n"}),
        "azure: key and SAS": (AZURE, {KEY: ACCOUNT_KEY, SAS_TOKEN: SAS}),
        "azure: cut key": (AZURE, {KEY: ACCOUNT_KEY[:-3]}),
        "azure: non-ASCII key": (AZURE, {KEY: f"“{ACCOUNT_KEY}”"}),
        "azure: SAS cut by the shell": (AZURE, {SAS_TOKEN: "sp=rwdl"}),
        "azure: connection string cut by the shell": (AZURE, {CONNECTION_STRING: "DefaultEndpointsProtocol=https"}),
        "azure: development storage": (AZURE, {CONNECTION_STRING: "UseDevelopmentStorage=true"}),
        "azure: key as the account": (AZURE, {ACCOUNT: ACCOUNT_KEY, KEY: ACCOUNT_KEY}),
        "azure: two accounts in the Secret": (AZURE, {ACCOUNT: "other", KEY: CONNECTION}),
        "azure: another account in the spec": (replace(AZURE, storage_account="other"), {KEY: CONNECTION}),
        "azure: no account": (replace(AZURE, storage_account=None), {KEY: ACCOUNT_KEY}),
        "azure: container in the endpoint": (replace(AZURE, endpoint="https://127.0.0.1/backups"), {KEY: ACCOUNT_KEY}),
        "azure: SAS in the Secret's endpoint": (
            replace(AZURE, endpoint=None),
            {KEY: f"{CONNECTION};BlobEndpoint=https://127.0.0.1/?{SAS}"},
        ),
        "azure: identity not injected": (replace(AZURE, workload_identity=True), {}),
        "azure: bad CA": (AZURE, {KEY: ACCOUNT_KEY, AUTHORITIES: "text"}),
        "gcs: empty Secret": (GCS, {}),
        "gcs: HMAC keys": (GCS, {"access": "hidden", "secret": "hidden"}),
        "gcs: not JSON": (GCS, {KEY_FILE: key_file()[:-200]}),
        "gcs: Base64": (GCS, {KEY_FILE: base64.b64encode(key_file().encode()).decode()}),
        "gcs: user's credentials": (GCS, {KEY_FILE: key_file(type="authorized_user")}),
        "gcs: no email": (GCS, {KEY_FILE: key_file(client_email=None)}),
        "gcs: damaged key": (GCS, {KEY_FILE: key_file(private_key="hidden")}),
        "gcs: not RSA": (GCS, {KEY_FILE: key_file(private_key=other_key)}),
        "gcs: bad port": (replace(GCS, endpoint="https://127.0.0.1:90000"), {KEY_FILE: key_file()}),
        "proxy: bad port": (replace(GCS, proxy="http://127.0.0.1:port"), {KEY_FILE: key_file()}),
    }


def test_unusable_input_is_refused_before_any_request(tmp_path_factory, wording):
    messages = {}
    for name, (location, files) in refused_inputs().items():
        with pytest.raises(BadInput) as refused:
            open_store(location, mounted(tmp_path_factory.mktemp("secret"), files))
        messages[name] = str(refused.value)
    assert [name for name, message in messages.items() if "hidden" in message or "MII" in message] == []
    assert messages == wording


def test_gcs_workload_identity_refuses_injected_default_credentials(tmp_path, monkeypatch):
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(mounted(tmp_path, {KEY_FILE: key_file()}) / KEY_FILE))
    with pytest.raises(BadInput, match="GOOGLE_APPLICATION_CREDENTIALS"):
        open_store(replace(GCS, workload_identity=True), tmp_path)
