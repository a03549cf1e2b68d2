"""Benchmarks that compare the operator with scripts that perform the same steps without any decisions."""
