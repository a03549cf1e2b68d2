"""Pure decision logic that turns an observation into a status and effects. Start reading at `decide.py`."""
