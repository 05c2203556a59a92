"""Notices a commit() that bypasses the data layer. The driver's transaction status shows one only until the next statement."""

from collections.abc import Callable
from typing import Any


class _CountedCommit:
    def __init__(self, commit: Callable[..., Any]) -> None:
        self._commit, self.count = commit, 0

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        self.count += 1
        return self._commit(*args, **kwargs)


def watch_commits(*connections: Any) -> Callable[[], bool]:
    """The result reports whether commit has since been called on one of these connections.

    psycopg2's connection takes no attributes, and a tracer's proxy would call itself, so those are left alone.
    """
    counts = []
    for connection in connections:
        if type(connection).__module__.split(".")[0] in ("psycopg", "sqlalchemy") and hasattr(connection, "__dict__"):
            if not isinstance(commit := connection.commit, _CountedCommit):
                commit = connection.commit = _CountedCommit(commit)
            counts.append((commit, commit.count))
    return lambda: any(commit.count != count for commit, count in counts)
