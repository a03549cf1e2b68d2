"""The steps of a pass, by concern, each followed by its parts; `pipeline` has their order.

A step changes nothing that it is given. Its parameters name what it rests on, and its result what it finds out or
decides: an `Update` of the fields of the status that a `TypedDict` beside it lists, or changes alone (`changes`).

What changes many parts of the status at once has a module that writes on a step's `WorkingCopy`: an attempt
(`attempt_steps`, `lifecycle`), people's decisions (`apply`), joiners (`joiner_records`), a status that is replaced
(`reset_status`).
"""
