"""Rules that spread the CCF nodes across zones, Kubernetes nodes and other failure domains."""
