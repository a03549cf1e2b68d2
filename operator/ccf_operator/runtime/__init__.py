"""Helpers for running programs: asyncio tasks, logs, traces, proxies and TLS. No decision uses them."""
