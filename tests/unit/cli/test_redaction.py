from __future__ import annotations

from ccf_operator.cli.commands.report import redact
from members import generate_member


def test_only_private_keys_and_tokens_are_removed() -> None:
    member = generate_member("alice")
    text = (
        f"{member.certificate_pem}{member.key_pem}{member.encryption_key_pem}\n"
        "Authorization: Bearer abcdefghijklmnopqrstuvwxyz0123456789\n"
        "token eyJhbGciOiJSUzI1NiJ9abcdef.eyJzdWIiOiJ4In0abcdef.c2lnbmF0dXJl\n"
        'password: hunter22\n"api_key": "0123456789"\nnode ab12 committed 4.1207'
    )
    clean = redact(text)
    assert member.certificate_pem in clean
    assert "committed 4.1207" in clean
    without_certificate = clean.replace(member.certificate_pem, "")  # base64 can contain any of the strings
    for secret in ("PRIVATE KEY", "abcdefghijklmnop", "eyJ", "hunter22", "0123456789"):
        assert secret not in without_certificate
