#!/usr/bin/env bash
# cwt signs or refuses one and the same COSE header, depending on which of its labels comes first.
#
# A header is a map whose labels are numbers or text (RFC 9052 §3); CCF's governance messages have both. cwt looks at the first
# label alone: after a number it passes the map on as it is, after text it takes all text for names of its own. cwt 3.3.0,
# Python 3.11, two dictionaries that are equal:
#
#   {1: -7, "example.type": "ballot"}   signed, and both parameters are in the message
#   {"example.type": "ballot", 1: -7}   ValueError: Unsupported or unknown COSE header parameter: example.type.
#
# Exits 0 as long as that is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check cwt==3.3.0 cbor2==5.9.0
"$folder/venv/bin/python" - <<'END'
import cbor2
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cwt import COSE, COSEKey

pem = ec.generate_private_key(ec.SECP256R1()).private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())


def signed_header(header):
    try:
        message = COSE.new().encode_and_sign(b"payload", COSEKey.from_pem(pem), header)
    except ValueError as error:
        return f"ValueError: {error}"
    return cbor2.loads(cbor2.loads(message).value[0])


number_first, text_first = {1: -7, "example.type": "ballot"}, {"example.type": "ballot", 1: -7}
assert number_first == text_first
print(number_first, "->", signed_header(number_first))
print(text_first, "->", signed_header(text_first))
assert signed_header(number_first) == number_first
assert signed_header(text_first) == "ValueError: Unsupported or unknown COSE header parameter: example.type."
END
