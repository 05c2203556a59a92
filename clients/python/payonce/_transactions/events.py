"""Adds one set of listeners for all SQLAlchemy connections. Adding and removing them per request would cost more than the guard's SQL."""

from typing import Any

from sqlalchemy import event
from sqlalchemy.engine import Engine

from .._postgres.engine import close_siblings
from .._postgres.statements import takes_snapshot


class Watcher:
    """Gets the events of the connections that it watches."""

    def note_statement(self, connection: Any, statement: str) -> None:
        """Runs before the statement."""

    def note_result(self, connection: Any) -> None:
        """Runs after a statement that succeeded."""

    def note_end(self, connection: Any, is_commit: bool) -> None:
        """Runs before a commit or a rollback."""


def watch(connection: Any, watcher: Watcher | None) -> None:
    vars(connection)["_payonce"] = watcher


def has_snapshot(connection: Any) -> bool | None:
    """Reports whether the current transaction has taken its snapshot, or None if SQLAlchemy has sent no statement in it."""
    seen: bool | None = vars(connection).get("_payonce_has_snapshot")
    return seen


def _before_statement(connection: Any, cursor: Any, statement: str, parameters: Any, *_: Any) -> tuple[str, Any]:
    state = vars(connection)
    if not state.get("_payonce_has_snapshot"):
        state["_payonce_has_snapshot"] = takes_snapshot(statement)
    if watcher := state.get("_payonce"):
        watcher.note_statement(connection, statement)
    return statement, parameters


def _after_statement(connection: Any, *_: Any) -> None:
    if watcher := vars(connection).get("_payonce"):
        watcher.note_result(connection)


def _before_end(connection: Any, is_commit: bool) -> None:
    if watcher := vars(connection).get("_payonce"):
        watcher.note_end(connection, is_commit)
    vars(connection).pop("_payonce_has_snapshot", None)


event.listen(Engine, "before_cursor_execute", _before_statement, retval=True)
event.listen(Engine, "after_cursor_execute", _after_statement)
event.listen(Engine, "commit", lambda connection: _before_end(connection, True))
event.listen(Engine, "rollback", lambda connection: _before_end(connection, False))
event.listen(Engine, "engine_disposed", close_siblings)
