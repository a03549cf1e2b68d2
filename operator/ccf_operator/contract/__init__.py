"""This package defines the data that the operator exchanges with its pods, such as the `stage` init container."""
