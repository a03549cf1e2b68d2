// Opens and configures the service, and requests ledger files.

defineAction("transition_service_to_open", {
  args: { next_service_identity: certificate, previous_service_identity: optional(certificate) },
  apply({ next_service_identity: next, previous_service_identity: previous }) {
    const recovering = serviceInfo.get(ONLY_ROW).status === "Recovering";
    ensure(previous || !recovering, "args.previous_service_identity is required to open a recovered service");
    ccf.node.transitionServiceToOpen(previous && ccf.strToBuf(previous), ccf.strToBuf(next));
  },
});

function ensureServiceIdentity({ service_identity }) {
  const matches = ccf.pemToId(service_identity) === ccf.pemToId(serviceInfo.get(ONLY_ROW).cert);
  ensure(matches, "args.service_identity is not the current service certificate");
}

// An open proposal survives a recovery, so the identity is checked again when the proposal is accepted.
defineAction("assert_service_identity", {
  args: { service_identity: certificate },
  check: ensureServiceIdentity,
  apply: ensureServiceIdentity,
});

defineAction("set_service_configuration", {
  args: {
    recovery_threshold: optional(recoveryThreshold),
    recent_cose_proposals_window_size: optional(integer(1, 10000)),
  },
  apply: (args) => serviceConfig.update(ONLY_ROW, args),
});

defineAction("trigger_snapshot", { apply: () => ccf.node.triggerSnapshot() });

defineAction("trigger_ledger_chunk", { apply: () => ccf.node.triggerLedgerChunk() });
