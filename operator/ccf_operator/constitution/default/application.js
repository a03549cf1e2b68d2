// Installs and configures the JavaScript application.

const modules = table("modules", TEXT_VALUES);
const endpoints = table("endpoints");

// An app.json file uses snake case, which CCF stores. GET /gov/service/javascript-app returns camel case.
const STORED_NAMES = new Map([
  ["jsModule", "js_module"],
  ["jsFunction", "js_function"],
  ["forwardingRequired", "forwarding_required"],
  ["redirectionStrategy", "redirection_strategy"],
  ["authnPolicies", "authn_policies"],
  ["openApi", "openapi"],
]);

function inSnakeCase(endpoint) {
  const fields = Object.entries(withoutNulls(endpoint)).map(([name, value]) => [STORED_NAMES.get(name) ?? name, value]);
  ensureDistinct(fields.map(([name]) => name), "the endpoint field");
  return Object.fromEntries(fields);
}

function ensureDistinct(names, kind) {
  const seen = new Set();
  for (const name of names) {
    ensure(!seen.has(name), `${kind} ${name} appears twice in the bundle`);
    seen.add(name);
  }
}

const modulePath = (name) => (name.startsWith("/") ? name : `/${name}`);

// Nodes before CCF 7.0.19 need forwarding_required. The default redirection strategy is to_primary.
const FORWARDING = { none: "never", to_backup: "never" };

function endpointRows(bundle) {
  return Object.entries(bundle.metadata.endpoints).flatMap(([url, methods]) =>
    Object.entries(methods).map(([method, given]) => {
      const endpoint = inSnakeCase(given);
      endpoint.forwarding_required ??= FORWARDING[endpoint.redirection_strategy] ?? "always";
      return [`${method.toUpperCase()} ${url}`, { ...endpoint, js_module: modulePath(endpoint.js_module) }];
    }),
  );
}

function authenticationPolicy(policy, path) {
  const check = typeof policy === "string" ? text : onlyFields({ all_of: allOf(listOf(text), nonEmpty) });
  check(policy, path);
}

// Other fields are kept, because applications and later CCF releases can define their own.
const endpointFields = withFields({
  js_module: text,
  js_function: text,
  mode: oneOf("readonly", "readwrite", "historical"),
  forwarding_required: optional(oneOf("always", "sometimes", "never")),
  redirection_strategy: optional(oneOf("none", "to_primary", "to_backup")),
  authn_policies: listOf(authenticationPolicy),
  interpreter_reuse: optional(withFields({ key: string })),
  openapi: optional(object),
  openapi_hidden: optional(boolean),
});

const endpointsByMethod = mapOf(
  matching(/^(get|head|post|put|patch|delete|options|trace)$/i, "an HTTP method"),
  allOf(object, (endpoint, path) => endpointFields(inSnakeCase(endpoint), path)),
);

function removeApplication() {
  for (const rows of [modules, endpoints, table("modules_quickjs_bytecode"), table("modules_quickjs_version")]) {
    rows.clear();
  }
  // This write makes the nodes discard interpreters that have loaded the old modules.
  table("interpreter.flush").set(ONLY_ROW, true);
}

defineAction("set_js_app", {
  args: {
    bundle: withFields({
      metadata: withFields({ endpoints: mapOf(matching(/^\//, "a path that starts with /"), endpointsByMethod) }),
      modules: listOf(withFields({ name: text, module: string })),
    }),
    disable_bytecode_cache: optional(boolean),
  },
  check({ bundle }) {
    const paths = bundle.modules.map(({ name }) => modulePath(name));
    const rows = endpointRows(bundle);
    ensureDistinct(paths, "the module");
    ensureDistinct(rows.map(([route]) => route), "the endpoint");
    for (const [route, { js_module }] of rows) {
      ensure(paths.includes(js_module), `${route} needs the module ${js_module}, which is not in the bundle`);
    }
  },
  apply({ bundle, disable_bytecode_cache }) {
    removeApplication();
    for (const { name, module } of bundle.modules) modules.set(modulePath(name), module);
    for (const [route, endpoint] of endpointRows(bundle)) endpoints.set(route, endpoint);
    if (!disable_bytecode_cache) ccf.refreshAppBytecodeCache();
  },
});

defineAction("remove_js_app", { apply: removeApplication });

defineAction("refresh_js_app_bytecode_cache", { apply: () => ccf.refreshAppBytecodeCache() });

// Low limits cannot block governance, because CCF gives a constitution at least the default limits.
defineAction("set_js_runtime_options", {
  args: {
    max_heap_bytes: integer(1),
    max_stack_bytes: integer(1),
    max_execution_time_ms: integer(1),
    max_cached_interpreters: optional(integer(0)),
    log_exception_details: optional(boolean),
    return_exception_details: optional(boolean),
  },
  apply: (options) => table("js_runtime_options").set(ONLY_ROW, options),
});
