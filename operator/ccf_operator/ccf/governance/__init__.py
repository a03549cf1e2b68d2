"""This package builds and signs members' governance messages, and reads a service's public governance state."""
