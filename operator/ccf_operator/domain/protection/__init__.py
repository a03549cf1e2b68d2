"""Rules that check whether the nodes protect the ledger as the spec implies, before the members rely on them."""
