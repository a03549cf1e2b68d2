// Provides the `ccf` object of a CCF node, backed by a sample service. `given` has these fields:
// tables: the rows of each table, by name. Keys and values are strings with one character per byte.
// apply: true for `apply`, which can write and have side effects. `validate` and `resolve` cannot.
// checksConstitutions: whether `ccf.gov` exists
// ids: the member ID of each certificate
// constitutions: the sources that `validateConstitution` accepts
// rsaKeys: the JSON Web Key of each RSA public key, by PEM
// recovering: whether the node refuses operations that issue new recovery shares
(given) => {
  const tables = new Map(Object.entries(given.tables).map(([name, rows]) => [name, new Map(Object.entries(rows))]));

  const toBuffer = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)).buffer;
  const fromBuffer = (buffer) => {
    if (!(buffer instanceof ArrayBuffer)) throw new TypeError("Argument must be an ArrayBuffer");
    let bytes = "";
    for (const byte of new Uint8Array(buffer)) bytes += String.fromCharCode(byte);
    return bytes;
  };
  const strToBuf = (text) => {
    if (typeof text !== "string") throw new TypeError("Argument must be a string");
    return toBuffer(unescape(encodeURIComponent(text)));
  };
  const bufToStr = (buffer) => decodeURIComponent(escape(fromBuffer(buffer)));

  const table = (name) => {
    const governance = name.startsWith("public:ccf.gov.");
    const internal = name.startsWith("public:ccf.internal.");
    const application = name.startsWith("public:") && !governance && !internal;
    const rows = (method) => {
      if (!governance && !internal)
        throw new TypeError(`Cannot call .${method}() on table ${name}, which governance may not read`);
      if (!tables.has(name)) {
        globalThis.missingTable = name;
        tables.set(name, new Map());
      }
      return tables.get(name);
    };
    const writable = (method) => {
      if (!given.apply || !(governance || application))
        throw new TypeError(`Cannot call .${method}() on read-only table ${name}`);
      return governance ? rows(method) : new Map();
    };
    const handle = {
      has: (key) => rows("has").has(fromBuffer(key)),
      get: (key) => {
        const value = rows("get").get(fromBuffer(key));
        return value === undefined ? undefined : toBuffer(value);
      },
      getVersionOfPreviousWrite: (key) => (rows("getVersionOfPreviousWrite").has(fromBuffer(key)) ? 1 : undefined),
      set: (key, value) => {
        writable("set").set(fromBuffer(key), fromBuffer(value));
        return handle;
      },
      delete: (key) => void writable("delete").delete(fromBuffer(key)),
      clear: () => writable("clear").clear(),
      forEach: (visit) => {
        for (const [key, value] of [...rows("forEach")]) visit(toBuffer(value), toBuffer(key), handle);
      },
      get size() {
        return rows("size").size;
      },
    };
    return handle;
  };

  // CCF may have functions that this sample lacks. An action that calls one is reported as untestable.
  const withUntried = (path, known) =>
    new Proxy(known, {
      get: (functions, name) =>
        name in functions || typeof name !== "string"
          ? functions[name]
          : () => {
              throw new Error(`untried: ${path}.${name}`);
            },
    });

  const certificate = Object.keys(given.ids)[0];
  const ensureNotRecovering = (what) => {
    if (given.recovering) throw new Error(`${what} is refused while the service is recovering`);
  };
  let isRekeyed = false;
  const quiet = () => undefined;
  globalThis.console = { log: quiet, info: quiet, warn: quiet, error: quiet, debug: quiet };
  globalThis.ccf = {
    kv: new Proxy({}, { get: (_, name) => (typeof name === "string" ? table(name) : undefined) }),
    strToBuf,
    bufToStr,
    jsonCompatibleToBuf: (value) => strToBuf(JSON.stringify(value)),
    bufToJsonCompatible: (buffer) => JSON.parse(bufToStr(buffer)),
    pemToId: (pem) => {
      if (!(pem in given.ids)) throw new Error("not a certificate");
      return given.ids[pem];
    },
    enableUntrustedDateTime: () => false,
    enableMetricsLogging: () => false,
    crypto: withUntried("ccf.crypto", {
      isValidX509CertBundle: (pem) => pem in given.ids,
      pubRsaPemToJwk: (pem, kid) => {
        if (!(pem in given.rsaKeys)) throw new Error("not an RSA public key");
        return { ...given.rsaKeys[pem], ...(kid === undefined ? {} : { kid }) };
      },
      pubRsaJwkToPem: (jwk) => {
        const found = Object.entries(given.rsaKeys).find(([, key]) => key.n === jwk.n && key.e === jwk.e);
        if (found === undefined) throw new Error("not an RSA public key");
        return found[0];
      },
    }),
  };
  if (given.checksConstitutions)
    ccf.gov = {
      validateConstitution: (source) => {
        if (!given.constitutions.includes(source)) throw new TypeError("not a constitution");
        return true;
      },
    };
  if (!given.apply) return;
  ccf.refreshAppBytecodeCache = quiet;
  ccf.setJwtPublicSigningKeys = quiet;
  ccf.removeJwtPublicSigningKeys = quiet;
  ccf.node = withUntried("ccf.node", {
    transitionServiceToOpen: (previous, next) => {
      if (previous !== undefined) fromBuffer(previous);
      fromBuffer(next);
    },
    triggerLedgerRekey: () => {
      ensureNotRecovering("a new ledger secret");
      isRekeyed = true;
      globalThis.hasOutdatedShares = false;
    },
    triggerRecoverySharesRefresh: () => {
      ensureNotRecovering("a refresh of recovery shares");
      // A new secret takes effect in the next transaction, so CCF issues shares of the previous one.
      globalThis.hasOutdatedShares = isRekeyed;
    },
    triggerLedgerChunk: quiet,
    triggerSnapshot: quiet,
    shuffleSealedShares: quiet,
  });
  ccf.network = withUntried("ccf.network", {
    getLatestLedgerSecretSeqno: () => 1,
    generateEndorsedCertificate: () => certificate,
    generateNetworkCertificate: () => certificate,
  });
}
