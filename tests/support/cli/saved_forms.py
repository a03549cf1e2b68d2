"""Hypothesis strategies for the ordinary ways in which people save and paste text, certificates and keys."""

import base64
import codecs
import json
import textwrap
from datetime import UTC, datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import NameOID
from hypothesis import settings
from hypothesis import strategies as st

seeded = settings(max_examples=50, derandomize=True, deadline=None, database=None)

ENCODINGS = {
    "UTF-8": (b"", "utf-8"),
    "UTF-8 with BOM": (codecs.BOM_UTF8, "utf-8"),
    "UTF-16LE": (b"", "utf-16-le"),
    "UTF-16BE": (b"", "utf-16-be"),
    "UTF-16LE with BOM": (codecs.BOM_UTF16_LE, "utf-16-le"),
    "UTF-16BE with BOM": (codecs.BOM_UTF16_BE, "utf-16-be"),
    "UTF-32LE with BOM": (codecs.BOM_UTF32_LE, "utf-32-le"),
}


def _body(pem):
    return "".join(pem.splitlines()[1:-1])


def _wrapped(pem, width):
    begin, *_, end = pem.splitlines()
    return "\n".join([begin, *textwrap.wrap(_body(pem), width), end]) + "\n"


PEM_LAYOUTS = {
    "clean": lambda pem: pem,
    "no final newline": str.strip,
    "indented": lambda pem: textwrap.indent(pem, "    "),
    "tabs and trailing spaces": lambda pem: textwrap.indent(pem, "\t").replace("\n", "  \n"),
    "blank lines": lambda pem: pem.replace("\n", "\n\n"),
    "quoted": lambda pem: f'"{pem.strip()}"\n',
    "one line with spaces": lambda pem: pem.replace("\n", " "),
    "one line": lambda pem: pem.replace("\n", ""),
    "folded": lambda pem: pem.replace(" ", "\n"),
    "JSON string": json.dumps,
    "JSON string from .NET or PHP": lambda pem: json.dumps(pem).replace("+", "\\u002B").replace("/", "\\/"),
    "76 columns": lambda pem: _wrapped(pem, 76),
    "surrounded by text": lambda pem: f"Bag Attributes\n    friendlyName: Zoë\n{pem}Regards\n",
    "twice": lambda pem: pem + pem,
    "without BEGIN and END": _body,
    "base64 as a JSON string": lambda pem: json.dumps(base64.b64encode(pem.encode()).decode()),
    "base64 again": lambda pem: base64.encodebytes(pem.encode()).decode(),
}


def der(pem):
    return base64.b64decode(_body(pem))


@st.composite
def saved_text(draw, text):
    mark, encoding = ENCODINGS[draw(st.sampled_from(list(ENCODINGS)))]
    return mark + text.replace("\n", draw(st.sampled_from(["\n", "\r\n", "\r"]))).encode(encoding)


def saved_pem(pem):
    as_text = st.sampled_from(list(PEM_LAYOUTS)).flatmap(lambda layout: saved_text(PEM_LAYOUTS[layout](pem)))
    return st.one_of(as_text, st.sampled_from([der(pem), der(pem) + b"\n", der(pem) + b"\r\n"]))


def certificate_for(key, name="alice", issuer=None):
    """Return a PEM certificate for a private key. `issuer` is a name and a key. The default is self-signed."""
    issuer_name, issuer_key = issuer or (name, key)
    subject, signer = (x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, one)]) for one in (name, issuer_name))
    start, end = datetime(2026, 1, 1, tzinfo=UTC), datetime(2027, 1, 1, tzinfo=UTC)
    builder = x509.CertificateBuilder(signer, subject, key.public_key(), 1, start, end)
    digest = hashes.SHA384() if hasattr(issuer_key, "key_size") else None
    return builder.sign(issuer_key, digest).public_bytes(Encoding.PEM).decode()


def private_pem(key, form=PrivateFormat.PKCS8, encryption=None):
    return key.private_bytes(Encoding.PEM, form, encryption or NoEncryption()).decode()
