// Keeps the service recoverable when the recovery members, the threshold or the ledger secret change.

const recoveryThreshold = integer(1, 254);

function recoveryState() {
  const holders = encryptionKeys.entries().map(([id, key]) => {
    const { status, recovery_role } = members.get(id);
    return { id, key, active: status === "Active", role: recovery_role ?? "Participant" };
  });
  const { status } = serviceInfo.get(ONLY_ROW);
  return { status, threshold: serviceConfig.get(ONLY_ROW).recovery_threshold, holders };
}

function holdersMissingFrom(state, holders) {
  return holders.filter((a) => !state.holders.some((b) => a.id === b.id && a.key === b.key && a.role === b.role));
}

function ensureThresholdIsReachable({ status, threshold, holders }) {
  // Before the service opens, members still have time to activate themselves.
  const counted = holders.filter((holder) => holder.active || status === "Opening");
  const participants = counted.filter((holder) => holder.role === "Participant").length;
  const hasOwner = counted.some((holder) => holder.role === "Owner");
  ensure(
    threshold <= participants || (threshold === 1 && hasOwner),
    `the recovery threshold (${threshold}) would exceed the number of recovery participants (${participants}). ` +
      "Lower the threshold, or add and activate a member first",
  );
}

// Issues shares at most once for each proposal. A new ledger secret takes effect only in the next transaction, so a
// refresh after a rekey would replace the new shares with shares of the old secret.
function updateRecoveryShares(before, requests) {
  const after = recoveryState();
  const removed = holdersMissingFrom(after, before.holders);
  const added = holdersMissingFrom(before, after.holders);
  const newShares = requests.newShares || after.threshold !== before.threshold;
  if (!requests.rekey && !newShares && removed.length + added.length === 0) return;

  ensure(
    ["Opening", "Open"].includes(before.status),
    "the recovery members, threshold, shares and ledger secret cannot change during a recovery. Finish it first",
  );
  ensureThresholdIsReachable(after);
  if (after.status === "Opening") {
    ensure(!requests.rekey && !requests.newShares, "the service has no recovery shares yet. Open it first");
  } else if (requests.rekey || removed.some((holder) => holder.active)) {
    // Old shares stay in the ledger. Only a new secret protects later transactions from their holders.
    ccf.node.triggerLedgerRekey();
  } else if (newShares || added.some((holder) => holder.active)) {
    ccf.node.triggerRecoverySharesRefresh();
  }
}

defineAction("set_recovery_threshold", {
  args: { recovery_threshold: recoveryThreshold },
  apply: (args) => serviceConfig.update(ONLY_ROW, args),
});

defineAction("trigger_recovery_shares_refresh", {
  apply(_, requests) {
    requests.newShares = true;
  },
});

defineAction("trigger_ledger_rekey", {
  apply(_, requests) {
    requests.rekey = true;
  },
});
