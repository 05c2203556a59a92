"""Detects a handler that commits directly on the driver, with connection.commit() or raw SQL, bypassing its data layer.

It counts those commits. The driver's transaction status alone would miss one if the handler's next statement began a new transaction.
"""

import re
from importlib import import_module
from typing import Any

from .._core.private import swap_asyncpg_class
from .._postgres.drivers import Link

_COMMIT = re.compile(
    r"(?:\A|;)(?:\s|--[^\n]*\n|/\*[^*]*\*/)*"
    r"(?:COMMIT\b|END(?:\s+(?:WORK|TRANSACTION|AND)\b|\s*(?:\Z|;\s*(?:\Z|BEGIN|START))))",
    re.IGNORECASE,
)


def _count_statements(base: Any, counter: list[int]) -> Any:
    """Returns a subclass of base whose execute method counts COMMIT statements. base is a cursor class or asyncpg's connection class."""

    def execute(self: Any, query: Any, *args: Any, **kwargs: Any) -> Any:
        text = query
        if not isinstance(text, str):
            text = query.as_string(self) if hasattr(query, "as_string") else query.decode("latin-1") if isinstance(query, bytes) else ""
        if (_COMMIT.search if ";" in text else _COMMIT.match)(text):
            counter[0] += 1
        return base.execute(self, query, *args, **kwargs)

    return type(base)(base.__name__, (base,), {"__slots__": (), "execute": execute, "_payonce_commits": counter})


def _count_calls(connection: Any, counter: list[int]) -> list[int]:
    """Wraps connection.commit to count its calls.

    It wraps only a psycopg 3 connection, or SQLAlchemy's pool proxy around a connection. Other objects are left unchanged: a psycopg2
    connection accepts no new attributes, and on a tracing library's proxy, the wrapper would call itself forever.
    """
    if not (type(connection).__module__.partition(".")[0] in ("psycopg", "sqlalchemy") and hasattr(connection, "__dict__")):
        return counter
    commit = connection.commit

    def counted(*args: Any, **kwargs: Any) -> Any:
        counter[0] += 1
        return commit(*args, **kwargs)

    own = vars(connection)
    if "_payonce_commits" not in own:
        own.update(commit=counted, _payonce_commits=counter)
    installed: list[int] = own["_payonce_commits"]
    return installed


def _install_counter(raw: Any) -> list[int]:
    counter: list[int] = getattr(getattr(raw, "cursor_factory", raw), "_payonce_commits", [])
    if not counter:
        counter = _count_calls(raw, [0])
        if hasattr(raw, "cursor_factory"):
            raw.cursor_factory = _count_statements(raw.cursor_factory or import_module("psycopg2.extensions").cursor, counter)
        elif type(raw).__module__.startswith("asyncpg."):
            swap_asyncpg_class(raw, _count_statements(type(raw), counter))
    return counter


class CommitWatch:
    """Detects whether one transaction was ended directly on the driver.

    link is None if the guard does not know the driver. pooled is SQLAlchemy's pool proxy for the connection, if there is one.
    """

    def __init__(self, link: Link | None, pooled: Any = None) -> None:
        if link and not link.commits:
            link.commits = _install_counter(link.raw)
        self._link, self._counter = link, _count_calls(pooled, link.commits if link else [0])
        self._before = self._counter[0]
        self.has_statement = False
        """True after a statement has succeeded. From then on, an idle connection means that the handler has ended the transaction."""

    def was_bypassed(self) -> bool:
        """Reports whether the transaction was committed or rolled back directly on the driver."""
        return self._counter[0] != self._before or bool(self.has_statement and self._link and self._link.is_idle())
