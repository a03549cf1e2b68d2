"""Opens a member's session with a service, through the cluster or at a URL."""
