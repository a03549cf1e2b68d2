"""The steps of a pass, by concern, each followed by its parts; `pipeline` has their order.

The signature of each names what it rests on and what it finds out; one that returns nothing leaves all in the status
and the effects. The status is written here, from what the packages below decide (`changes`). What changes many parts of
it at once has a module that writes for these steps: an attempt (`attempt_steps`, `lifecycle`), people's decisions
(`apply`), joiners (`joiner_records`), a status that is replaced (`reset_status`).
"""
