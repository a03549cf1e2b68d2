"""A pytest plugin that divides the tests marked `extended` into slices, so that each CI run can include one.

`--slice 3/24` deselects the extended tests of the other slices, and leaves all other tests selected.
"""

from collections import defaultdict
from typing import NamedTuple

import pytest


class Slice(NamedTuple):
    """One of `total` slices. The first has the number 1."""

    number: int
    total: int


def parse_slice(text: str) -> Slice:
    """Parse `NUMBER/TOTAL`. Raise UsageError if the text names no slice."""
    number, _, total = text.partition("/")
    if not (number.isdecimal() and total.isdecimal() and 1 <= int(number) <= int(total)):
        raise pytest.UsageError(f"--slice: {text!r} is not NUMBER/TOTAL with a number from 1 to the total")
    return Slice(int(number), int(total))


def pytest_configure(config: pytest.Config) -> None:
    if text := config.getoption("slice"):
        parse_slice(text)  # Report a mistake once, before any worker starts.


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--slice", metavar="NUMBER/TOTAL", help="run only one slice of the extended tests")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]):
    """Assign the slices before `-k` and `-m` apply, so that those options move no test to another slice."""
    if text := config.getoption("slice"):
        selected = parse_slice(text)
        others = {item for item, number in assign(items, selected.total).items() if number != selected.number}
        config.hook.pytest_deselected(items=[item for item in items if item in others])
        items[:] = [item for item in items if item not in others]
    return (yield)


def assign(items: list[pytest.Item], total: int) -> dict[pytest.Item, int]:
    """Deal each extended test to the shortest slice of its directory, the longest test first. Return their slices."""
    extended = [item for item in items if item.get_closest_marker("extended")]
    minutes: defaultdict[object, list[int]] = defaultdict(lambda: [0] * total)
    numbers = {}
    for item in sorted(extended, key=_minutes, reverse=True):
        slices = minutes[item.path.parent]
        shortest = slices.index(min(slices))
        slices[shortest] += _minutes(item)
        numbers[item] = shortest + 1
    return numbers


def _minutes(item: pytest.Item) -> int:
    """Estimate the time that a test adds to a run. A long one states it, as in `extended(minutes=5)`."""
    return next(item.iter_markers("extended")).kwargs.get("minutes", 2 if item.get_closest_marker("alone") else 1)
