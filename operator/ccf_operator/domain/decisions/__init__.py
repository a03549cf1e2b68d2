"""Rules that accept or refuse each CCFRecoveryDecision, and the rulings that result."""
