"""Decides the phase and the reason of a network. `rules` has the table, and `facts` has what the rules test."""
