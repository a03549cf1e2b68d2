"""A pytest plugin for `make golden`, which runs only the modules that use the `wording` fixture."""

import pytest


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items: list[pytest.Item]):
    """Drop the other modules before syrupy sees them. If any test is deselected, it keeps the obsolete entries."""
    modules = {item.path for item in items if "wording" in item.fixturenames}
    items[:] = [item for item in items if item.path in modules]
    return (yield)
