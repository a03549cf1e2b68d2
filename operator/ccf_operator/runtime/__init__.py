"""Helpers for running programs: asyncio tasks, disk syncs, logs, traces, proxies and TLS. No decision uses them."""
