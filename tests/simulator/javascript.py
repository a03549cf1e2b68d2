"""Runs governance and application JavaScript in a transaction, with CCF's `ccf` object (CCF facts §6.3).

As in CCF, each `Script` has its own QuickJS context, so no state survives from one evaluation to the next.
"""

import base64
import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any

import quickjs
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_public_key

from simulator.gov_tables import certificate_id
from simulator.kv import Tx

MEMORY_LIMIT = 100 * 1024 * 1024
STACK_LIMIT = 1024 * 1024

_BINARY = "latin-1"
"""Bytes pass to and from scripts as strings with one character for each byte."""

HostCall = Callable[..., Any]


class Access(Enum):
    """The kind of code that runs, which determines the tables that it can access."""

    GOVERNANCE_READ = "read-only governance"
    GOVERNANCE_WRITE = "read-write governance"
    APPLICATION_READ = "read-only application"
    APPLICATION_WRITE = "application"


class ScriptError(Exception):
    """The script threw an exception or failed to evaluate. `reason` is JavaScript's message; `trace` is the stack."""

    def __init__(self, reason: str, trace: str) -> None:
        super().__init__(reason)
        self.reason, self.trace = reason, trace


@dataclass(frozen=True)
class Bytes:
    """An ArrayBuffer that a script returned."""

    value: bytes


def permission(access: Access, table: str) -> str:
    """Return the access that CCF grants to a table, based on the table's name: "rw", "r" or ""."""
    public = table.startswith("public:")
    name = table.removeprefix("public:")
    governance = access in (Access.GOVERNANCE_READ, Access.GOVERNANCE_WRITE)
    if name.startswith("ccf.internal."):
        return "r" if public else ""
    if name.startswith("ccf.gov."):
        if not public:
            return ""
        return "rw" if access is Access.GOVERNANCE_WRITE else "r"
    if governance:
        return "r" if public else ""
    return "rw" if access is Access.APPLICATION_WRITE else "r"


_PRELUDE = r"""
(() => {
  const host = globalThis.__host;
  delete globalThis.__host;
  // By way of base64 QuickJS converts natively, many times as fast as a loop does.
  const toBinary = (buffer) => atob(new Uint8Array(buffer).toBase64());
  const fromBinary = (text) => Uint8Array.fromBase64(btoa(text)).buffer;
  const decode = (binary) => decodeURIComponent(escape(binary));
  // A script can catch this error in CCF. It cannot catch an instance of this engine's own InternalError.
  const internalError = (message) => Object.assign(new Error(message), { name: "InternalError" });
  const call = (name, ...args) => {
    const answer = JSON.parse(host(name, JSON.stringify(args)));
    if (answer.type !== undefined) throw (answer.type === "TypeError" ? TypeError : internalError)(answer.error);
    return answer.value;
  };
  const buffer = (value, what) => {
    if (!(value instanceof ArrayBuffer)) throw new TypeError(what);
    return toBinary(value);
  };
  const strToBuf = (text) => {
    if (typeof text !== "string") throw new TypeError("Argument must be a string");
    return fromBinary(unescape(encodeURIComponent(text)));
  };
  const ONE = "Argument must be an ArrayBuffer", BOTH = "Arguments must be ArrayBuffers";
  const bufToStr = (value) => decode(buffer(value, ONE));
  const handle = (table) => {
    const map = {
      has: (key) => call("kv.get", table, "has", buffer(key, ONE)) !== null,
      get: (key) => {
        const value = call("kv.get", table, "get", buffer(key, ONE));
        return value === null ? undefined : fromBinary(value);
      },
      getVersionOfPreviousWrite: (key) =>
        call("kv.version", table, "getVersionOfPreviousWrite", buffer(key, ONE)) ?? undefined,
      set: (key, value) => {
        call("kv.set", table, "set", buffer(key, BOTH), buffer(value, BOTH));
        return map;
      },
      delete: (key) => call("kv.delete", table, "delete", buffer(key, ONE)) ?? undefined,
      clear: () => call("kv.clear", table, "clear") ?? undefined,
      forEach: (visit) => {
        if (typeof visit !== "function") throw new TypeError("Argument must be a function");
        for (const [key, value] of call("kv.items", table, "forEach")) visit(fromBinary(value), fromBinary(key), map);
      },
    };
    Object.defineProperty(map, "size", { get: () => call("kv.items", table, "size").length });
    return map;
  };
  const format = (value) => (typeof value === "string" ? value : JSON.stringify(value) ?? String(value));
  const log = (...values) => call("log", values.map(format).join(" ")) ?? undefined;
  globalThis.console = { log, debug: log, info: log, warn: log, error: log };
  let untrustedTime = false;
  globalThis.ccf = {
    kv: new Proxy({}, { get: (_, table) => (typeof table === "string" ? handle(table) : undefined) }),
    strToBuf,
    bufToStr,
    jsonCompatibleToBuf: (value) => strToBuf(JSON.stringify(value)),
    bufToJsonCompatible: (value) => JSON.parse(bufToStr(value)),
    pemToId: (pem) => call("pemToId", String(pem)),
    tcbHexToPolicy: (cpuid, version) => call("tcbHexToPolicy", cpuid, version),
    enableUntrustedDateTime: (on) => {
      const before = untrustedTime;
      untrustedTime = on;
      return before;
    },
    enableMetricsLogging: () => false,
    crypto: {
      digest: (algorithm, data) => fromBinary(call("digest", algorithm, buffer(data, ONE))),
      isValidX509CertBundle: (pem) => call("isValidX509CertBundle", pem),
      pubRsaPemToJwk: (pem, kid) => ({ ...call("pubRsaPemToJwk", pem), ...(kid === undefined ? {} : { kid }) }),
      pubRsaJwkToPem: (jwk) => call("pubRsaJwkToPem", jwk),
    },
  };
  const optional = (value) => (value === undefined ? null : bufToStr(value));
  const features = {
    governance: () => {
      ccf.gov = { validateConstitution: (source) => call("validateConstitution", source) };
    },
    apply: () => {
      ccf.refreshAppBytecodeCache = () => void call("refreshAppBytecodeCache");
      ccf.node = {
        transitionServiceToOpen: (previous, next) => {
          if (next === undefined) throw internalError("Proposal requires a service identity");
          call("transitionServiceToOpen", optional(previous), bufToStr(next));
        },
      };
      for (const name of
        ["triggerLedgerRekey", "triggerRecoverySharesRefresh", "triggerLedgerChunk", "triggerSnapshot"])
        ccf.node[name] = () => call(name) ?? undefined;
      ccf.node.shuffleSealedShares = () => undefined;
      ccf.setJwtPublicSigningKeys = (issuer, metadata, jwks) => void call("replaceJwtKeys", issuer, jwks.keys);
      ccf.removeJwtPublicSigningKeys = (issuer) => void call("replaceJwtKeys", issuer, []);
      ccf.network = {
        getLatestLedgerSecretSeqno: () => call("getLatestLedgerSecretSeqno"),
        generateEndorsedCertificate: (csr, from, days) => call("generateEndorsedCertificate", csr, from, days),
        generateNetworkCertificate: (from, days) => call("generateNetworkCertificate", from, days),
      };
    },
  };
  globalThis.__enable = (name) => features[name]();
  globalThis.__request = (text) => {
    const request = JSON.parse(text), body = request.body;
    request.body = {
      text: () => decode(body),
      json: () => JSON.parse(decode(body)),
      arrayBuffer: () => fromBinary(body),
    };
    return request;
  };
  const plain = (value) => {
    if (value === undefined) return { type: "undefined" };
    if (value instanceof ArrayBuffer) return { type: "bytes", value: toBinary(value) };
    return { type: "json", value };
  };
  const failure = (error) => JSON.stringify({ error: String(error), trace: error?.stack ?? "" });
  globalThis.__call = (name, args, describe) => {
    try {
      const run = globalThis.__module[name];
      if (typeof run !== "function") throw new TypeError(`${name} is not an exported function`);
      return JSON.stringify({ value: describe(run(...args), plain) });
    } catch (error) {
      return failure(error);
    }
  };
})();
"""

_DESCRIBE_VALUE = "(value, plain) => plain(value)"
_DESCRIBE_ANSWER = (
    "(answer, plain) => ({ statusCode: answer?.statusCode, headers: answer?.headers, body: plain(answer?.body) })"
)


class Script:
    """A context with one evaluated module and the `ccf` object over `tx`."""

    def __init__(self, tx: Tx, access: Access, log: Callable[[str], None]) -> None:
        self._tx, self._access = tx, access
        self._calls: dict[str, HostCall] = {
            "kv.get": self._get,
            "kv.version": self._version,
            "kv.set": self._set,
            "kv.delete": self._delete,
            "kv.clear": self._clear,
            "kv.items": self._items,
            "pemToId": certificate_id,
            "tcbHexToPolicy": _tcb_policy,
            "digest": _digest,
            "isValidX509CertBundle": _is_certificate_bundle,
            "pubRsaPemToJwk": _rsa_pem_to_jwk,
            "pubRsaJwkToPem": _rsa_jwk_to_pem,
            "log": log,
        }
        self._context = quickjs.Context()
        self._context.set_memory_limit(MEMORY_LIMIT)
        self._context.set_max_stack_size(STACK_LIMIT)
        self._context.add_callable("__host", self._host)
        self._context.eval(_PRELUDE)

    def enable(self, feature: str, calls: Mapping[str, HostCall]) -> None:
        """Add the "governance" or "apply" functions to `ccf`.

        `calls` implement them, and raise RuntimeError to fail.
        """
        self._calls.update(calls)
        self._context.eval(f"__enable({json.dumps(feature)})")

    def load(self, source: str) -> None:
        """Evaluate the module. Raises ScriptError."""
        try:
            if (evaluation := self._context.module(source)) is not None:
                self._context.eval("(it) => void it.catch((error) => { globalThis.__failure = error; })")(evaluation)
                while self._context.execute_pending_job():
                    pass
                if self._context.eval("globalThis.__failure !== undefined"):
                    self._context.eval("throw globalThis.__failure")
            # The only way to reach the exports is to import the evaluated module by its name.
            self._context.module("import * as m from '<input>'; globalThis.__module = m;")
        except quickjs.JSException as error:
            reason, _, trace = str(error).partition("\n")
            raise ScriptError(reason, trace) from None

    def call(self, function: str, *arguments: Any) -> Any:
        """Call an exported function with JSON-compatible arguments. Return None for undefined. Raises ScriptError."""
        described = self._call(function, f"[...JSON.parse({_literal(arguments)})]", _DESCRIBE_VALUE)
        return _plain(described)

    def answer(self, function: str, request: Mapping[str, Any]) -> Mapping[str, Any]:
        """Call an endpoint with a CCF request object whose `body` is bytes.

        Return its statusCode, headers and body. The body is JSON-compatible, `Bytes` or None. Raises ScriptError.
        """
        prepared = {**request, "body": request["body"].decode(_BINARY)}
        described = self._call(function, f"[__request({_literal(prepared)})]", _DESCRIBE_ANSWER)
        return {**described, "body": _plain(described["body"])}

    def arity(self, function: str) -> int | None:
        """Return the number of parameters of an exported function, or None if there is no such function."""
        found = self._context.eval(
            f"typeof __module[{json.dumps(function)}] === 'function' ? __module[{json.dumps(function)}].length : -1"
        )
        return None if found < 0 else int(found)

    def _call(self, function: str, arguments: str, describe: str) -> Any:
        try:
            answer = json.loads(self._context.eval(f"__call({json.dumps(function)}, {arguments}, {describe})"))
        except quickjs.JSException as error:
            reason, _, trace = str(error).partition("\n")
            raise ScriptError(reason, trace) from None
        if "error" in answer:
            raise ScriptError(answer["error"], answer["trace"])
        return answer["value"]

    def _host(self, name: str, arguments: str) -> str:
        # An exception must not pass through QuickJS: the binding turns it into an opaque failure.
        try:
            return json.dumps({"value": self._calls[name](*json.loads(arguments))})
        except TypeError as error:
            return json.dumps({"type": "TypeError", "error": str(error)})
        except Exception as error:
            return json.dumps({"type": "InternalError", "error": str(error)})

    def _check(self, table: str, method: str, needed: str) -> None:
        granted = permission(self._access, table)
        if needed not in granted:
            kind = "read-only" if granted else "inaccessible"
            raise TypeError(
                f"Cannot call .{method}() on {kind} table named {table} in {self._access.value} execution context."
            )

    def _get(self, table: str, method: str, key: str) -> str | None:
        self._check(table, method, "r")
        value = self._tx.get(table, key.encode(_BINARY))
        return None if value is None else value.decode(_BINARY)

    def _version(self, table: str, method: str, key: str) -> int | None:
        self._check(table, method, "r")
        return self._tx.version_of(table, key.encode(_BINARY))

    def _set(self, table: str, method: str, key: str, value: str) -> None:
        self._check(table, method, "w")
        self._tx.put(table, key.encode(_BINARY), value.encode(_BINARY))

    def _delete(self, table: str, method: str, key: str) -> None:
        self._check(table, method, "w")
        if self._tx.get(table, key.encode(_BINARY)) is not None:
            self._tx.remove(table, key.encode(_BINARY))

    def _clear(self, table: str, method: str) -> None:
        self._check(table, method, "w")
        for key, _ in list(self._tx.items(table)):
            self._tx.remove(table, key)

    def _items(self, table: str, method: str) -> list[tuple[str, str]]:
        self._check(table, method, "r")
        return [(key.decode(_BINARY), value.decode(_BINARY)) for key, value in sorted(self._tx.items(table))]


def _literal(value: Any) -> str:
    """A JavaScript string literal that holds `value` as JSON."""
    return json.dumps(json.dumps(value))


def _plain(described: Mapping[str, Any]) -> Any:
    if described["type"] == "undefined":
        return None
    if described["type"] == "bytes":
        return Bytes(described["value"].encode(_BINARY))
    return described.get("value")


def _digest(algorithm: str, data: str) -> str:
    if algorithm not in ("SHA-256", "SHA-384", "SHA-512"):
        raise ValueError(f"unsupported digest algorithm {algorithm}")
    return hashlib.new(algorithm.replace("-", ""), data.encode(_BINARY)).digest().decode(_BINARY)


def _tcb_policy(_cpuid: str, version: str) -> dict[str, int | str]:
    """Decode a TCB version. Only the layout of Milan and Genoa CPUs is simulated."""
    microcode, snp, *_, tee, boot_loader = bytes.fromhex(version)
    return {"hexstring": version, "microcode": microcode, "snp": snp, "tee": tee, "boot_loader": boot_loader}


def _is_certificate_bundle(pem: str) -> bool:
    try:
        return bool(x509.load_pem_x509_certificates(pem.encode()))
    except ValueError:
        return False


def _rsa_pem_to_jwk(pem: str) -> dict[str, str]:
    key = load_pem_public_key(pem.encode())
    if not isinstance(key, rsa.RSAPublicKey):
        raise ValueError("not an RSA public key")

    def encoded(number: int) -> str:
        return base64.urlsafe_b64encode(number.to_bytes((number.bit_length() + 7) // 8)).rstrip(b"=").decode()

    return {"kty": "RSA", "n": encoded(key.public_numbers().n), "e": encoded(key.public_numbers().e)}


def _rsa_jwk_to_pem(jwk: Mapping[str, str]) -> str:
    e, n = (int.from_bytes(base64.urlsafe_b64decode(jwk[name] + "==")) for name in "en")
    key = rsa.RSAPublicNumbers(e, n).public_key()
    return key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
