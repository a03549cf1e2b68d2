// Checks for arguments. A check takes a value and its path in the proposal, and throws if the value is invalid.

function ensure(condition, message) {
  if (!condition) throw new Error(message);
}

function must(description, test) {
  return (value, path) => ensure(test(value), `${path} must be ${description}`);
}

function allOf(...checks) {
  return (value, path) => checks.forEach((check) => check(value, path));
}

// CCF's tools write null for an omitted argument.
function optional(check) {
  return (value, path) => value == null || check(value, path);
}

const anything = () => {};
const boolean = must("true or false", (value) => typeof value === "boolean");
const string = must("a string", (value) => typeof value === "string");
const text = must("a non-empty string", (value) => typeof value === "string" && value !== "");
const object = must("an object", (value) => typeof value === "object" && value !== null && !Array.isArray(value));
const nonEmpty = must("non-empty", (value) => value.length > 0);
const oneOf = (...choices) => must(`one of ${choices.join(", ")}`, (value) => choices.includes(value));
const matching = (pattern, description) =>
  must(description, (value) => typeof value === "string" && pattern.test(value));
const hex = (digits) => matching(new RegExp(`^[0-9a-f]{${digits}}$`), `${digits} lowercase hexadecimal digits`);
const identifier = hex(64);

function integer(least, most = Number.MAX_SAFE_INTEGER) {
  return must(`an integer from ${least} to ${most}`, (n) => Number.isInteger(n) && least <= n && n <= most);
}

function listOf(check) {
  return allOf(must("an array", Array.isArray), (list, path) => {
    list.forEach((item, index) => check(item, `${path}[${index}]`));
  });
}

function mapOf(checkKey, checkValue) {
  return allOf(object, (map, path) => {
    for (const [key, value] of Object.entries(map)) {
      checkKey(key, `the key "${key}" in ${path}`);
      checkValue(value, `${path}["${key}"]`);
    }
  });
}

function withFields(fields) {
  return allOf(object, (value, path) => {
    for (const [name, check] of Object.entries(fields)) check(value[name], `${path}.${name}`);
  });
}

function onlyFields(fields) {
  const names = Object.keys(fields);
  const known = must(names.length ? `one of ${names.join(", ")}` : "omitted", (name) => names.includes(name));
  return allOf(mapOf(known, anything), withFields(fields));
}

// Proposals are public, so a PEM file that also holds a private key must not reach the ledger.
const publicPem = allOf(text, must("free of private keys", (pem) => !pem.includes("PRIVATE KEY")));
const certificates = allOf(publicPem, must("a PEM certificate", (pem) => ccf.crypto.isValidX509CertBundle(pem)));
const certificate = allOf(certificates, must("a single certificate", (pem) => pem.split("-----BEGIN").length === 2));

function withoutNulls(fields) {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value != null));
}
