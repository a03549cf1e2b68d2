// Issues and renews the certificates of the nodes and the service.

// CCF parses the time. This check only refuses values that are neither ASN.1 nor ISO 8601 times.
const TIME = /^(\d{12}(\d\d)?(Z|[+-]\d{4})|\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z| ?[+-]\d\d:?\d\d)?)$/;

const VALIDITY = {
  valid_from: matching(TIME, "a time such as 260131120000Z or 2026-01-31T12:00:00Z"),
  validity_period_days: optional(integer(1)),
};

// `kind` is "node" or "service".
function validityDays(kind, args) {
  const maximum = serviceConfig.get(ONLY_ROW)[`maximum_${kind}_certificate_validity_days`] ?? 365;
  const days = args.validity_period_days ?? maximum;
  ensure(days <= maximum, `args.validity_period_days must not exceed ${maximum}, the maximum for ${kind} certificates`);
  return days;
}

function issueNodeCertificate(id, args) {
  const { status, certificate_signing_request: request } = nodes.existing(id);
  ensure(status === "Trusted", `node ${id} is ${status}, and only a trusted node can get a certificate`);
  const issued = ccf.network.generateEndorsedCertificate(request, args.valid_from, validityDays("node", args));
  table("nodes.endorsed_certificates", TEXT_VALUES).set(id, issued);
}

defineAction("set_node_certificate_validity", {
  args: { node_id: identifier, ...VALIDITY },
  check: (args) => validityDays("node", args),
  apply: (args) => issueNodeCertificate(args.node_id, args),
});

defineAction("set_all_nodes_certificate_validity", {
  args: VALIDITY,
  check: (args) => validityDays("node", args),
  apply: (args) => trustedNodeIds().forEach((id) => issueNodeCertificate(id, args)),
});

defineAction("set_service_certificate_validity", {
  args: VALIDITY,
  check: (args) => validityDays("service", args),
  apply(args) {
    const cert = ccf.network.generateNetworkCertificate(args.valid_from, validityDays("service", args));
    serviceInfo.update(ONLY_ROW, { cert });
  },
});
