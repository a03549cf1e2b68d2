"""Assesses which committed transactions might be missing from a recovered ledger."""
