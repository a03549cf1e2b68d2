"""Describes backup locations, and lists the backups in them."""
