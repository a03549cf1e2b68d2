"""Lines of a CCF node's log."""


def text(message, level="info "):
    return f"2027-01-05T22:10:07.123456Z -0.001 0   [{level}] CCF/src/node/node_state.h:616        | {message}\n"


def transient(error):
    return f"Transient error contacting 127.196.1.1:8080 to join: {error}. The join timer will retry."


REFUSED = "Could not connect to server (7)"
