"""Helpers for the tests of an application that has guarded routes. Production code must not import this module."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar
from unittest.mock import patch

from . import _switch
from ._blocking import run_apart
from ._errors import log

if TYPE_CHECKING:
    from . import Guard, django

__all__ = ["StandIn", "reset", "reset_async", "stand_in"]

_Test = TypeVar("_Test", bound=Callable[..., Any])


class StandIn:
    """What stand_in returns: a context manager, and a decorator of a test or its class."""

    def __init__(self, is_on: bool, tx: Any) -> None:
        self._state = {"is_on": is_on, "tx": tx}
        self._earlier: list[dict[str, Any]] = []

    def start(self) -> None:
        """Applies it in every thread until stop is called."""
        self._earlier.append({name: getattr(_switch, name) for name in self._state})
        vars(_switch).update(self._state)
        if _switch.is_on and not _switch.was_announced:
            _switch.was_announced = True
            log.warning("the stand-in of payonce.testing is on, so no request is de-duplicated")

    def stop(self) -> None:
        if self._earlier:
            vars(_switch).update(self._earlier.pop())

    def __enter__(self) -> None:
        self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __call__(self, test: _Test) -> _Test:
        decorated: _Test = patch.multiple(_switch, **self._state)(test)
        return decorated


def stand_in(enabled: bool = True, *, tx: Any = None) -> StandIn:
    """Makes every guard run its handlers with a stand-in claim, with or without a key, and without the guard's SQL.

    Nothing is de-duplicated, and once always returns True. A route's transaction still commits or rolls back.
    stand_in(False) brings the real guard back for some tests. tx becomes claim.tx of FastAPI routes with transaction=True.
    """
    return StandIn(enabled, tx)


def reset(guard: "Guard | django.Guard", *, install: bool = False) -> None:
    """Deletes every key in the guard's database, in a commit of its own, and closes the guard's idle connections.

    The database role must own the guard's schema. install first installs the SQL if it is missing or old.
    """
    if guard._database.supplied:
        raise TypeError("this guard was given an asynchronous pool: await reset_async(guard) in that pool's event loop")
    guard._database.require_access()
    run_apart(reset_async(guard, install=install))


async def reset_async(guard: "Guard | django.Guard", *, install: bool = False) -> None:
    """Like reset, without blocking the event loop."""
    for database in guard._list_databases():
        database.close_everywhere()
    await guard._database.reset(install)
