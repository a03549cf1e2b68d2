"""This package talks to CCF: it queries nodes over authenticated TLS, builds governance messages and reads ledgers."""
