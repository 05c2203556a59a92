"""Helpers for the tests of an application that has guarded routes. Production code must not import this module."""

import functools
import inspect
import re
import sys
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from ._claims.own_keys import delete_own_keys, note_claim
from ._core import switch
from ._core.errors import log
from ._core.private import is_importing
from ._core.threads import run_apart

if TYPE_CHECKING:
    from . import Guard, django

__all__ = ["StandIn", "reset", "reset_async", "stand_in"]

_TEST_RUNNERS = re.compile("pytest|py.test|unittest|runtests|nose2|behave")
_TEST_NAME = re.compile(r"(?<![a-z])(?:py|unit)?test(?:s|ing|db)?(?![a-z])", re.IGNORECASE)
_active: list[StandIn] = []
"""The StandIn objects that have started and not stopped, oldest first. The last one is in effect. They may stop in any order."""
switch.note_claim = note_claim


class StandIn:
    """The result of stand_in(). Use it as a context manager, or to decorate a test or a test class."""

    def __init__(self, is_on: bool, tx: Any) -> None:
        self._is_on, self._tx = is_on, tx

    def start(self) -> None:
        """Turns the stand-in on in every thread until stop is called.

        A test module may call this at import time, and production code may import that module by accident. So during an import that no
        test runner started, this only logs a warning, and the real guard stays on.
        """
        if self._is_on and is_importing() and not _is_test_run():
            log.warning("the stand-in of payonce.testing stays off, because no test runner imported the module that starts it")
        else:
            self.__enter__()

    def stop(self) -> None:
        if self in _active:
            del _active[-1 - _active[::-1].index(self)]
            switch.is_on, switch.tx = (_active[-1]._is_on, _active[-1]._tx) if _active else (False, None)

    def __enter__(self) -> None:
        _active.append(self)
        switch.is_on, switch.tx = self._is_on, self._tx
        if switch.is_on and not switch.was_announced:
            switch.was_announced = True
            log.warning("the stand-in of payonce.testing is on, so no request is de-duplicated")

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __call__[Test: Callable[..., Any]](self, test: Test) -> Test:
        return cast(Test, self._cover_class(test) if isinstance(test, type) else self._cover_function(test))

    def _cover_function(self, test: Callable[..., Any]) -> Callable[..., Any]:
        def run(*args: Any, **kwargs: Any) -> Any:
            with self:
                return test(*args, **kwargs)

        async def run_async(*args: Any, **kwargs: Any) -> Any:
            with self:
                return await test(*args, **kwargs)

        return functools.wraps(test)(run_async if inspect.iscoroutinefunction(test) else run)

    def _cover_class(self, tests: Any) -> Any:
        """Applies the stand-in to a test class.

        In a unittest.TestCase, it applies from setUpClass to the last cleanup. In any other class, it applies only inside the test methods.
        """
        if not issubclass(tests, unittest.TestCase):
            for name in dir(tests):
                if name.startswith("test") and inspect.isfunction(method := inspect.getattr_static(tests, name)):
                    setattr(tests, name, self._cover_function(method))
            return tests
        own = vars(tests).get("setUpClass")

        def set_up_class(case: Any) -> None:
            case._payonce_stand_in.__enter__()  # read it from the class, because a subclass may have its own stand-in
            case.addClassCleanup(case._payonce_stand_in.stop)
            parent: Any = super(tests, case)
            (own.__get__(None, case) if own else parent.setUpClass)()

        tests._payonce_stand_in, tests.setUpClass = self, classmethod(set_up_class)
        return tests


def _is_test_run() -> bool:
    """Reports whether this process is a test runner. Importing pytest or Django loads neither of these modules."""
    program = "/".join(Path(getattr(sys.modules["__main__"], "__file__", None) or "").parts[-2:])
    return bool({"_pytest.helpconfig", "django.test.runner"} & sys.modules.keys() or _TEST_RUNNERS.search(program))


def stand_in(enabled: bool = True, *, tx: Any = None) -> StandIn:
    """Makes every guard run its handlers and jobs with a fake claim. Requests then need no key, and the guard's SQL is not used.

    Nothing is de-duplicated, and once() always returns True. A route's transaction still commits or rolls back.
    stand_in(False) brings the real guard back for some tests.
    On FastAPI routes with transaction=True, the argument `tx` becomes claim.tx.
    """
    return StandIn(enabled, tx)


def reset(guard: Guard | django.Guard, *, install: bool = False, database: str | None = None) -> None:
    """Deletes the test's keys from the guard's database, in a commit of its own, and closes the guard's idle connections.

    In a test database, it deletes every key. In any other database, it deletes only the keys that this process has claimed, both now and
    when the process exits.
    The argument `database` names the test database. By default, Django's test database and any database with the word "test" in its name
    count as test databases.
    The database role must own the guard's schema. With install=True, it first installs the SQL if that is missing or old.
    """
    if guard._database.supplied:
        raise TypeError("this guard was given an asynchronous pool: await reset_async(guard) in that pool's event loop")
    guard._database.require_access()
    run_apart(reset_async(guard, install=install, database=database))


async def reset_async(guard: Guard | django.Guard, *, install: bool = False, database: str | None = None) -> None:
    """Like reset, without blocking the event loop."""
    own = guard._database
    own.check_vendor()
    own.close()
    name = await own.read_name()
    if install and await own.find_problem():
        await own.install()
    is_tests = name == database if database is not None else _TEST_NAME.search(name) or own.is_runners(name)
    await (own.delete_keys("true") if is_tests else delete_own_keys(own, name))
