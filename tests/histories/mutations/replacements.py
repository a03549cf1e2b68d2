"""The replacements that the mutations of several families use."""

from typing import Any


def return_none(*_args: Any, **_kwargs: Any) -> Any:
    return None


def yield_nothing(*_args: Any, **_kwargs: Any) -> Any:
    return iter(())


def return_false(*_args: Any, **_kwargs: Any) -> bool:
    return False


def return_true(*_args: Any, **_kwargs: Any) -> bool:
    return True
