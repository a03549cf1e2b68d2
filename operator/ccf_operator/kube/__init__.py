"""The Kubernetes client: a single gateway to the API server, and parsers for the objects that it returns."""
