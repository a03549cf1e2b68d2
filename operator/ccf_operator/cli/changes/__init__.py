"""Turns the arguments of the `app`, `user` and `member` commands into governance actions."""
