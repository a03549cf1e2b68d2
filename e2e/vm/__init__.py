"""Runs the demo on a stock Debian with systemd and cgroup v2, in an emulated computer without a network."""
