// A journal that all users share. CCF authenticates the user before it calls a handler (see app.json).
// The table's name does not start with "public:", so CCF encrypts its entries in the ledger.
const journal = () => ccf.kv["journal"];

function error(statusCode, code, message) {
  return { statusCode, body: { error: { code, message } } };
}

// POST /app/journal with the body {"key": "greeting", "value": "hello"}
export function put(request) {
  let key, value;
  try {
    ({ key, value } = request.body.json());
  } catch {
    return error(400, "InvalidInput", "The body must be a JSON object.");
  }
  // CCF can decode the query before `get` receives it, so a key that contains % or & could not be read back.
  if (typeof key !== "string" || !/^[^%&]+$/.test(key) || typeof value !== "string") {
    return error(400, "InvalidInput", "The key and the value must be strings. The key cannot be empty or contain % or &.");
  }
  journal().set(ccf.strToBuf(key), ccf.strToBuf(value));
  return { statusCode: 200, body: { key } };
}

// GET /app/journal?key=greeting
export function get(request) {
  let key;
  try {
    key = decodeURIComponent(request.query.match(/(?:^|&)key=([^&]+)/)[1]);
  } catch {
    return error(400, "InvalidInput", "The query must contain a percent-encoded key, as in ?key=greeting.");
  }
  const value = journal().get(ccf.strToBuf(key));
  if (value === undefined) {
    return error(404, "ResourceNotFound", `The journal has no entry with the key ${key}.`);
  }
  return { statusCode: 200, body: { key, value: ccf.bufToStr(value) } };
}
