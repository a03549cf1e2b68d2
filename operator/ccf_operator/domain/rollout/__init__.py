"""This package replaces running nodes one at a time. It decides which nodes to replace, in which order, and when."""
