"""Connects a member to a service, and checks that it is the service that the member expects."""
