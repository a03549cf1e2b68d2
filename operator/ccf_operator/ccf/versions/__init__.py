"""This package holds all differences between CCF versions. No other code compares versions.

`version` parses and orders versions, and `releases` lists the known ones. `capabilities` and `configuration_keys` list
the behaviors and the configuration keys of each release. `settings` maps configuration keys to spec fields, and
`upgrades` defines the allowed upgrade paths. This module holds the constants that are equal in all known releases.

Enum values that a later release adds to its responses are not errors (see `ccf/states.py`).
"""

from __future__ import annotations

GOVERNANCE_API = "2024-07-01"
"""The `api-version` for requests to `/gov` (`ccf/governance/`). CCF serves it from version 5 (CCF facts §12)."""

LEDGER_ENTRY = 1
"""The first byte of every ledger entry (`ccf/ledger/entries.py`) in all known releases (CCF facts §4.1)."""
