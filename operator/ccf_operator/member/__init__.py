"""What a consortium member can find out about a service without access to Kubernetes.

The plugin and the member agent share this package. `connection` and `reading` do the I/O. `checks` is pure.
"""
