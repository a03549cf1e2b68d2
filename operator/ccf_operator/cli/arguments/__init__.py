"""Defines the options that commands share, and reads the files and values that a command line names."""
