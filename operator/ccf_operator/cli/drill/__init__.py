"""Tests a recovery with a disposable network: an empty twin, or a copy from a backup."""
