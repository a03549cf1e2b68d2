"""Decides what to do for CCFBackups and CCFBackupSchedules.

They are reconciled separately from their network, so a network's reconcile never waits for a backup.
"""
