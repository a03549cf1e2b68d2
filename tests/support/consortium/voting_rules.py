"""Small constitutions that differ only in how they count votes."""


def constitution(accepts: str, counts: str = "true") -> str:
    """`accepts` is an expression of `yes`, `voters` and `proposer`. `counts` is one of an active member's `data`."""
    return f"""
export function validate(proposal) {{ return {{ valid: true }}; }}
export function resolve(proposal, proposer, votes) {{
  let voters = 0, yes = votes.length;
  ccf.kv["public:ccf.gov.members.info"].forEach((row) => {{
    const {{ status, member_data: data }} = ccf.bufToJsonCompatible(row);
    if (status === "Active" && {counts}) voters += 1;
  }});
  return {accepts} ? "Accepted" : "Open";
}}
"""


MAJORITY = constitution("yes * 2 > voters")
