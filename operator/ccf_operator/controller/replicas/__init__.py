"""Running several operators: leader election, the standby replica and sharding."""
