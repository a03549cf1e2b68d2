import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.backup.bucket_settings import KEY_ID, SECRET_KEY, TOKEN, checked_region, read_credentials
from ccf_operator.backup.opening import open_store
from ccf_operator.contract.backup_order import AUTHORITIES, Location
from ccf_operator.inputs.user_text import BadInput
from support.cli.saved_forms import certificate_for, der, saved_text, seeded

CA = certificate_for(ec.generate_private_key(ec.SECP256R1()), "ca")
PLACE = {"prefix": "bank", "bucket": "backups", "endpoint": "https://127.0.0.1:9000"}


def mounted(directory, files):
    for name, content in ({KEY_ID: b"id", SECRET_KEY: b"secret"} | files).items():
        (directory / name).write_bytes(content)
    return directory


@seeded
@given(st.data(), st.sampled_from(["{}", "{}\n", " {} \n\n", '"{}"\n']))
def test_credentials_are_the_same_with_any_encoding_quotes_or_white_space(tmp_path_factory, data, layout):
    values = {KEY_ID: "AKIA1", SECRET_KEY: "a/b +é", TOKEN: "first\nsecond=="}
    files = {name: data.draw(saved_text(layout.format(value))) for name, value in values.items()}
    directory = tmp_path_factory.getbasetemp() / "credentials"
    directory.mkdir(exist_ok=True)
    expected = {"access_key_id": "AKIA1", "secret_access_key": "a/b +é", "token": "firstsecond=="}
    assert read_credentials(mounted(directory, files)) == expected


def test_quotes_around_only_the_secret_key_are_part_of_it(tmp_path):
    credentials = read_credentials(mounted(tmp_path, {SECRET_KEY: b'"secret"', TOKEN: b"\n"}))
    assert (credentials["secret_access_key"], credentials["token"]) == ('"secret"', None)


def test_a_region_is_trimmed():
    assert checked_region("eu-west-1\n", None) == "eu-west-1"


@pytest.mark.parametrize("bundle", [CA.encode("utf-8-sig"), CA.encode("utf-16"), der(CA)], ids=["BOM", "UTF-16", "DER"])
def test_the_library_accepts_a_ca_bundle_in_any_form(tmp_path, bundle):
    assert open_store(Location(**PLACE), mounted(tmp_path, {AUTHORITIES: bundle}))


REFUSED = {
    "empty key id": ({KEY_ID: b"\n"}, {}, KEY_ID),
    "two lines": ({SECRET_KEY: b"hidden\nhidden"}, {}, SECRET_KEY),
    "Latin-1": ({SECRET_KEY: b"hidden\xe9"}, {}, SECRET_KEY),
    "control character": ({TOKEN: b"hidden\x1b"}, {}, TOKEN),
    "no certificate": ({AUTHORITIES: b"hidden"}, {}, "certificateAuthority"),
    "region on two lines": ({}, {"region": "eu\nwest"}, "region"),
    "port out of range": ({}, {"endpoint": "https://127.0.0.1:90000"}, "endpoint"),
    "quote in the endpoint": ({}, {"endpoint": 'https://127.0.0.1"'}, "endpoint"),
    "KMS key on two lines": ({}, {"sse_kms_key_id": "a\nb"}, "sseKMSKeyId"),
}


@pytest.mark.parametrize(("files", "settings", "named"), REFUSED.values(), ids=REFUSED.keys())
def test_an_unusable_value_is_refused_before_any_request(tmp_path, files, settings, named, wording):
    with pytest.raises(BadInput, match=named) as refused:
        open_store(Location(**PLACE | settings), mounted(tmp_path, files))
    assert "hidden" not in str(refused.value)
    assert str(refused.value) == wording
