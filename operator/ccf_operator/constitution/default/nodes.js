// Trusts and removes nodes. Both actions can be repeated, because members and the operator may propose the same change.

function trustedNodeIds() {
  return nodes.entries().filter(([, { status }]) => status === "Trusted").map(([id]) => id);
}

defineAction("transition_node_to_trusted", {
  args: { node_id: identifier, ...VALIDITY },
  check: (args) => validityDays("node", args),
  apply(args) {
    const id = args.node_id;
    if (nodes.existing(id).status !== "Pending") return;
    nodes.update(id, { status: "Trusted", ledger_secret_seqno: ccf.network.getLatestLedgerSecretSeqno() });
    issueNodeCertificate(id, args);
    // Releases that keep sealed shares in the ledger need one for the new node.
    ccf.node.shuffleSealedShares?.();
  },
});

defineAction("remove_node", {
  args: { node_id: identifier },
  apply({ node_id: id }) {
    const status = nodes.get(id)?.status;
    if (status === "Pending") nodes.delete(id);
    if (status === "Trusted") nodes.update(id, { status: "Retired" });
  },
});

defineAction("set_node_data", {
  args: { node_id: identifier, node_data: anything },
  apply: ({ node_id, node_data }) => nodes.update(node_id, { node_data }),
});
