"""Pure decisions: from an observation to a status and effects. Start reading at `decide.py`."""
