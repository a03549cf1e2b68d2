"""Defines a member's session with a service, and checks that it is the service that the member expects."""
