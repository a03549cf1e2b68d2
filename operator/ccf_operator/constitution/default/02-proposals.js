// Validates and applies proposals. The other files add actions with `defineAction`.

const definitions = new Map();

// A definition has these fields. Only `apply` is required.
//   args: the check for each argument. Other arguments are refused.
//   check(args): further checks, which run when the proposal is submitted.
//   apply(args, requests): makes the change. It sets a flag in `requests` for work that follows the last action.
function defineAction(name, definition) {
  ensure(!definitions.has(name), `the action ${name} is defined twice`);
  definitions.set(name, definition);
}

function forEachAction(proposal, visit) {
  proposal.actions.forEach(({ name, args }, index) => {
    try {
      ensure(definitions.has(name), "the constitution does not define this action");
      visit(definitions.get(name), args ?? {});
    } catch (error) {
      throw new Error(`action ${index + 1} (${name}): ${error.message}`);
    }
  });
}

export function validate(body) {
  try {
    const proposal = JSON.parse(body);
    withFields({ actions: allOf(listOf(onlyFields({ name: text, args: anything })), nonEmpty) })(proposal, "proposal");
    forEachAction(proposal, (definition, args) => {
      onlyFields(definition.args ?? {})(args, "args");
      definition.check?.(withoutNulls(args));
    });
    return { valid: true, description: "" };
  } catch (error) {
    return { valid: false, description: error.message };
  }
}

// The lockout checks look at the result of the whole proposal. If one throws, CCF discards every change.
export function apply(body, proposalId) {
  const before = recoveryState();
  const hadVoters = voterIds().length > 0;
  const requests = { rekey: false, newShares: false, dropProposals: false };
  forEachAction(JSON.parse(body), (definition, args) => definition.apply(withoutNulls(args), requests));
  ensure(!hadVoters || voterIds().length > 0, "no active voter would remain. Add and activate another member first");
  ensure(trustedNodeIds().length > 0, "no trusted node would remain. Trust another node first");
  updateRecoveryShares(before, requests);
  if (requests.dropProposals) dropProposalsExcept(proposalId);
}

// Ballots that were cast under other rules, or among other voters, must not decide a proposal later.
function dropProposalsExcept(keptId) {
  const proposals = table("proposals_info");
  for (const [id, { state }] of proposals.entries()) {
    if (state === "Open" && id !== keptId) proposals.update(id, { state: "Dropped" });
  }
}
