"""Decides what each ledger volume is good for, and when it is scrubbed. `verdict` is the starting point."""
