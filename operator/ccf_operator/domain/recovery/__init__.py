"""Rules for disaster recovery: fence the volumes, recover each ledger, select the winner, and reopen the service."""
