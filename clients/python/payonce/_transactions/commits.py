"""Notices a commit that bypasses the data layer, as a call or as SQL. The driver's status shows one only until the next transaction."""

import re
from collections.abc import Callable
from importlib import import_module
from typing import Any

_COMMIT = re.compile(
    r"(?:\A|;)(?:\s|--[^\n]*\n|/\*[^*]*\*/)*"
    r"(?:COMMIT\b|END(?:\s+(?:WORK|TRANSACTION|AND)\b|\s*(?:\Z|;\s*(?:\Z|BEGIN|START))))",
    re.IGNORECASE,
)


class _CountedCommit:
    def __init__(self, commit: Callable[..., Any]) -> None:
        self._commit, self._payonce_commits = commit, 0

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        self._payonce_commits += 1
        return self._commit(*args, **kwargs)


def _count_statements(base: Any) -> Any:
    """Returns a subclass of a cursor or of asyncpg's connection, for one connection."""

    def execute(self: Any, query: Any, *args: Any, **kwargs: Any) -> Any:
        text = query.as_string(self) if hasattr(query, "as_string") else query.decode("latin-1") if isinstance(query, bytes) else query
        if isinstance(text, str) and (_COMMIT.search if ";" in text else _COMMIT.match)(text):
            counted._payonce_commits += 1
        return base.execute(self, query, *args, **kwargs)

    counted: Any = type(base)(base.__name__, (base,), {"__slots__": (), "execute": execute, "_payonce_commits": 0})
    return counted


def _install_counters(connection: Any) -> list[Any]:
    """psycopg2's connection takes no attributes, and a tracer's proxy would call itself, so their commit is left alone."""
    counters, library = [], type(connection).__module__.partition(".")[0]
    if library in ("psycopg", "sqlalchemy") and hasattr(connection, "__dict__"):
        if not isinstance(connection.commit, _CountedCommit):
            connection.commit = _CountedCommit(connection.commit)
        counters.append(connection.commit)
    if hasattr(connection, "_payonce_commits"):
        counters.append(connection)
    elif library == "asyncpg":
        connection.__class__ = _count_statements(type(connection))
        counters.append(connection)
    elif library != "sqlalchemy" and hasattr(connection, "cursor_factory"):
        if not hasattr(connection.cursor_factory, "_payonce_commits"):
            connection.cursor_factory = _count_statements(connection.cursor_factory or import_module("psycopg2.extensions").cursor)
        counters.append(connection.cursor_factory)
    return counters


def watch_commits(*connections: Any) -> Callable[[], bool]:
    """The result reports whether one of these connections has since been told to commit."""
    counters = [counter for connection in connections for counter in _install_counters(connection)]

    def count() -> list[int]:
        return [counter._payonce_commits for counter in counters]

    before = count()
    return lambda: count() != before
