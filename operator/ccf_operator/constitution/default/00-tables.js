// Access to CCF's governance tables.
//
// CCF joins the files of a constitution into one module. List them in alphabetical order.
// Use `ccf` only inside functions, because it does not exist while CCF checks a proposed constitution.

const JSON_VALUES = { encode: (data) => ccf.jsonCompatibleToBuf(data), decode: (raw) => ccf.bufToJsonCompatible(raw) };
const TEXT_VALUES = { encode: (value) => ccf.strToBuf(value), decode: (raw) => ccf.bufToStr(raw) };
const NO_VALUES = { encode: () => new ArrayBuffer(8), decode: () => true };

// The key in tables that hold a single value.
const ONLY_ROW = Symbol("only row");

function table(name, values = JSON_VALUES) {
  const rows = () => ccf.kv[`public:ccf.gov.${name}`];
  const rawKey = (key) => (key === ONLY_ROW ? new ArrayBuffer(8) : ccf.strToBuf(key));
  return {
    has: (key) => rows().has(rawKey(key)),
    set: (key, value) => rows().set(rawKey(key), values.encode(value)),
    delete: (key) => rows().delete(rawKey(key)),
    clear: () => rows().clear(),
    get(key) {
      const raw = rows().get(rawKey(key));
      return raw === undefined ? undefined : values.decode(raw);
    },
    existing(key) {
      ensure(this.has(key), `${String(key)} does not exist in the table ${name}`);
      return this.get(key);
    },
    update(key, fields) {
      this.set(key, { ...this.existing(key), ...fields });
    },
    // Fails if the row is missing, so that a mistyped revocation does not look successful.
    revoke(key) {
      this.existing(key);
      this.delete(key);
    },
    entries() {
      const found = [];
      rows().forEach((value, key) => void found.push([ccf.bufToStr(key), values.decode(value)]));
      return found;
    },
  };
}

const serviceInfo = table("service.info");
const serviceConfig = table("service.config");
const members = table("members.info");
const encryptionKeys = table("members.encryption_public_keys", TEXT_VALUES);
const nodes = table("nodes.info");
