"""Keeps an error in the code that composes wording from stopping a decision."""

from collections.abc import Callable
from dataclasses import dataclass, field

NOT_DESCRIBED = (
    "The operator cannot describe this state because of an internal error. It continues to manage the network. "
    "Report the error `wording failed` in the operator's log."
)


@dataclass
class WordingGuard:
    """Collects the errors of one decision's wording. The controller logs them."""

    errors: list[Exception] = field(default_factory=list)

    def compose[T, Fallback](self, describe: Callable[[], T], *, otherwise: Fallback) -> T | Fallback:
        """Return the result of `describe`, or `otherwise` if it fails. `describe` must change nothing."""
        try:
            return describe()
        except Exception as error:
            self.errors.append(error)
            return otherwise
