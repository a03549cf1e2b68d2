// Replaces the constitution. Nothing can repair a broken constitution, not even a recovery.

// CCF 6 cannot check a constitution. Compile it as a function body instead, and look for its exports.
function checkSyntaxAndExports(source) {
  for (const name of ["validate", "resolve", "apply"]) {
    const exported = new RegExp(`\\bexport\\s*((function|const|let|var)\\s+|\\{[^}]*\\b)${name}\\b`);
    ensure(exported.test(source), `args.constitution must export the function ${name}`);
  }
  const body = source.replace(/\bexport\s*\{[\w\s,$]*\}|\bexport\s+(?=function|const|let|var|class|async)/g, "");
  try {
    new Function(`"use strict"; ${body}`);
  } catch (error) {
    throw new Error(`args.constitution does not compile: ${error.message}`);
  }
}

defineAction("set_constitution", {
  args: { constitution: text },
  check({ constitution }) {
    if (ccf.gov?.validateConstitution) ccf.gov.validateConstitution(constitution);
    else checkSyntaxAndExports(constitution);
    ensure(
      constitution.includes("set_constitution"),
      "args.constitution does not mention set_constitution, so it could never be replaced. Check for a missing file",
    );
  },
  apply({ constitution }, requests) {
    table("constitution").set(ONLY_ROW, constitution);
    requests.dropProposals = true;
  },
});
