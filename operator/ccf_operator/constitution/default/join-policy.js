// Sets the code and the platforms on which a joining node may run.

const virtualHostData = table("nodes.virtual.host_data", NO_VALUES);
const snpHostData = table("nodes.snp.host_data");
const uvmEndorsements = table("nodes.snp.uvm_endorsements");
const tcbVersions = table("nodes.snp.tcb_versions");
const joinScript = table("nodes.node_join_policy", TEXT_VALUES);

// A vote to trust a node relies on the join policy, so every change drops the open proposals.
function definePolicyAction(name, definition) {
  defineAction(name, {
    ...definition,
    apply(args, requests) {
      definition.apply(args);
      requests.dropProposals = true;
    },
  });
}

function sha256(content) {
  const digest = new Uint8Array(ccf.crypto.digest("SHA-256", ccf.strToBuf(content)));
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

definePolicyAction("add_virtual_measurement", {
  args: { measurement: text },
  apply: ({ measurement }) => table("nodes.virtual.measurements").set(measurement, "AllowedToJoin"),
});

definePolicyAction("remove_virtual_measurement", {
  args: { measurement: text },
  apply: ({ measurement }) => table("nodes.virtual.measurements").revoke(measurement),
});

definePolicyAction("add_virtual_host_data", {
  // CCF's tools send `metadata`, but the table cannot hold it.
  args: { host_data: hex(64), metadata: optional(string) },
  apply: ({ host_data }) => virtualHostData.set(host_data),
});

definePolicyAction("remove_virtual_host_data", {
  args: { host_data: hex(64) },
  apply: ({ host_data }) => virtualHostData.revoke(host_data),
});

definePolicyAction("add_snp_measurement", {
  args: { measurement: hex(96) },
  apply: ({ measurement }) => table("nodes.snp.measurements").set(measurement, "AllowedToJoin"),
});

definePolicyAction("remove_snp_measurement", {
  args: { measurement: hex(96) },
  apply: ({ measurement }) => table("nodes.snp.measurements").revoke(measurement),
});

definePolicyAction("add_snp_host_data", {
  args: { host_data: hex(64), security_policy: optional(string) },
  check({ host_data, security_policy: policy }) {
    ensure(!policy || sha256(policy) === host_data, "args.host_data must be the SHA-256 of args.security_policy");
  },
  apply: ({ host_data, security_policy }) => snpHostData.set(host_data, security_policy ?? ""),
});

definePolicyAction("remove_snp_host_data", {
  args: { host_data: hex(64) },
  apply: ({ host_data }) => snpHostData.revoke(host_data),
});

definePolicyAction("add_snp_uvm_endorsement", {
  args: { did: matching(/^did:\S+$/, "a DID"), feed: text, svn: matching(/^\d+$/, "a string of digits") },
  apply: ({ did, feed, svn }) => uvmEndorsements.set(did, { ...uvmEndorsements.get(did), [feed]: { svn } }),
});

definePolicyAction("remove_snp_uvm_endorsement", {
  args: { did: text, feed: text },
  apply({ did, feed }) {
    const feeds = new Map(Object.entries(uvmEndorsements.existing(did)));
    ensure(feeds.delete(feed), `the feed ${feed} does not exist for ${did}`);
    if (feeds.size > 0) uvmEndorsements.set(did, Object.fromEntries(feeds));
    else uvmEndorsements.delete(did);
  },
});

const level = integer(0, 255);

definePolicyAction("set_snp_minimum_tcb_version", {
  args: {
    cpuid: hex(8),
    tcb_version: onlyFields({
      boot_loader: level,
      tee: level,
      snp: level,
      microcode: level,
      fmc: optional(level),
      hexstring: optional(hex(16)),
    }),
  },
  apply: ({ cpuid, tcb_version }) => tcbVersions.set(cpuid, withoutNulls(tcb_version)),
});

definePolicyAction("set_snp_minimum_tcb_version_hex", {
  args: { cpuid: hex(8), tcb_version: hex(16) },
  check: () => ensure(ccf.tcbHexToPolicy, "this CCF release cannot decode hex. Use set_snp_minimum_tcb_version"),
  apply: ({ cpuid, tcb_version }) => tcbVersions.set(cpuid, ccf.tcbHexToPolicy(cpuid, tcb_version)),
});

definePolicyAction("remove_snp_minimum_tcb_version", {
  args: { cpuid: hex(8) },
  apply: ({ cpuid }) => tcbVersions.revoke(cpuid),
});

definePolicyAction("set_node_join_policy", {
  args: { policy: text },
  apply: ({ policy }) => joinScript.set(ONLY_ROW, policy),
});

definePolicyAction("remove_node_join_policy", { apply: () => joinScript.delete(ONLY_ROW) });
