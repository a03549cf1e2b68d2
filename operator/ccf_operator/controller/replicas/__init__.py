"""Running several operators: leader election, the passive replica and sharding."""
