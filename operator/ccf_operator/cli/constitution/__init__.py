"""Tests how a constitution handles the actions that the operator and the member commands propose."""
