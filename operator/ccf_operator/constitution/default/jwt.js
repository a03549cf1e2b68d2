// Manages JWT issuers, their signing keys, and the CA bundles with which CCF fetches those keys.

const caBundles = table("tls.ca_cert_bundles");
const issuers = table("jwt.issuers");

function signingKey(key, path) {
  withFields({ kid: text, kty: oneOf("RSA", "EC"), x5c: optional(allOf(listOf(text), nonEmpty)) })(key, path);
  ensure(key.d === undefined, `${path} must not be a private key`);
  if (key.x5c) {
    const pems = key.x5c.map((der) => `-----BEGIN CERTIFICATE-----\n${der}\n-----END CERTIFICATE-----`);
    listOf(must("a certificate in base64", (pem) => ccf.crypto.isValidX509CertBundle(pem)))(pems, `${path}.x5c`);
  } else if (key.kty === "RSA") {
    withFields({ n: matching(/^[\w+/=-]{342,}$/, "a modulus of at least 2048 bits in base64url"), e: text })(key, path);
  } else {
    withFields({ crv: oneOf("P-256", "P-384", "P-521"), x: text, y: text })(key, path);
  }
}

const keySet = withFields({ keys: allOf(listOf(signingKey), nonEmpty) });

defineAction("set_ca_cert_bundle", {
  args: { name: text, cert_bundle: certificates },
  apply: ({ name, cert_bundle }) => caBundles.set(name, cert_bundle),
});

defineAction("remove_ca_cert_bundle", {
  args: { name: text },
  apply({ name }) {
    for (const [issuer, { auto_refresh, ca_cert_bundle_name }] of issuers.entries()) {
      ensure(!auto_refresh || ca_cert_bundle_name !== name, `${issuer} uses this bundle. Change that issuer first`);
    }
    caBundles.revoke(name);
  },
});

defineAction("set_jwt_issuer", {
  args: {
    issuer: text,
    auto_refresh: optional(boolean),
    ca_cert_bundle_name: optional(text),
    jwks: optional(keySet),
    // CCF ignores this argument, but its tools still send it.
    key_filter: optional(oneOf("all")),
  },
  check({ issuer, auto_refresh, ca_cert_bundle_name }) {
    if (!auto_refresh) return;
    ensure(ca_cert_bundle_name, "args.auto_refresh needs args.ca_cert_bundle_name");
    matching(/^https:\/\/[^/?#\s][^?#\s]*$/, "an https URL with no query or fragment")(issuer, "args.issuer");
  },
  apply({ issuer, auto_refresh = false, ca_cert_bundle_name, jwks }) {
    if (auto_refresh) caBundles.existing(ca_cert_bundle_name);
    issuers.set(issuer, { auto_refresh, ca_cert_bundle_name });
    if (jwks) ccf.setJwtPublicSigningKeys(issuer, issuers.get(issuer), jwks);
  },
});

defineAction("set_jwt_public_signing_keys", {
  args: { issuer: text, jwks: keySet },
  apply: ({ issuer, jwks }) => ccf.setJwtPublicSigningKeys(issuer, issuers.existing(issuer), jwks),
});

defineAction("remove_jwt_issuer", {
  args: { issuer: text },
  apply({ issuer }) {
    issuers.revoke(issuer);
    ccf.removeJwtPublicSigningKeys(issuer);
  },
});
