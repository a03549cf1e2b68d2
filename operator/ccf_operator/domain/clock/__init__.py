"""Handles stored timestamps that lie in the future, as they do after a clock is set back."""
