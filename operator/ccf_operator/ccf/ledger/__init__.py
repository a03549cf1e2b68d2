"""This package reads ledgers offline and never changes them. It covers entries, signatures and public tables."""
