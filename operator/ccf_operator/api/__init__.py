"""This package defines the spec and status of each custom resource as pydantic models.

The CRDs are generated from these models.
"""
