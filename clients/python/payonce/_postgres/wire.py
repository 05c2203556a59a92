"""Sends a call straight to a psycopg connection's libpq, without a cursor, a Pipeline object or a change of autocommit.

psycopg still converts the values, and waits for the socket and for cancellations.
"""

import hashlib
from collections.abc import Generator, Sequence
from dataclasses import dataclass, field
from importlib import import_module
from typing import Any

from .._core.private import PsycopgInternals, find_psycopg_internals
from .statements import Call, Row

Steps = Generator[Any, Any, list[Any]]
"""Work for psycopg's method wait. It returns libpq's results."""
_FATAL_ERROR = 7  # libpq's result status
_SQLSTATE = ord("C")
_UNEXPECTED_STATEMENT = (b"26000", b"42P05", b"0A000")  # it is missing, exists already, or has a new result type


@dataclass
class _OwnStatements:
    """The statements that the guard has prepared on one of the application's connections."""

    names: dict[Any, bytes] = field(default_factory=dict)
    dropped: int = 0
    """How many statements psycopg had dropped when these were prepared."""
    is_reliable: bool = True


def open_wire(raw: Any) -> Wire | None:
    internals = find_psycopg_internals(raw)
    return Wire(raw, internals) if internals else None


class Wire:
    """Runs one call at a time: pass the result of plan to psycopg's wait, and the result of that to read_row."""

    def __init__(self, raw: Any, internals: PsycopgInternals) -> None:
        self._raw, self._conn, self.internals = raw, raw.pgconn, internals
        self._adapt = import_module("psycopg.adapt")
        self._transformers: dict[str, Any] = {}
        self._own: _OwnStatements = vars(raw).setdefault("_payonce_statements", _OwnStatements())

    def plan(self, call: Call, script: Sequence[str], prepares: bool | None) -> Steps | None:
        """Plans a call, and the statements that follow it in the same round trip.

        prepares has the meaning of psycopg's argument prepare. The result is None if psycopg must send this call
        itself, to prepare it.
        """
        statement, args = call
        if not (transformer := self._transformers.get(statement)):
            transformer = self._transformers[statement] = self._adapt.Transformer(self._raw)
        values = transformer.dump_sequence(args, [self._adapt.PyFormat.AUTO] * len(args))
        query, formats = (statement.encode(), transformer.types or ()), transformer.formats
        names, uses, threshold = self.internals.names, self.internals.uses, self._raw.prepare_threshold
        if prepares is None and not script and self._own.is_reliable:
            return self._send_own(query, values, formats)
        if prepares is False or threshold is None:
            return self._send(None, query, values, formats, script)
        if name := names.get(query):
            names.move_to_end(query)
        elif prepares or uses.get(query, 0) >= threshold:
            return None
        else:
            uses[query] = uses.get(query, 0) + 1
        return self._send(name, query, values, formats, script)

    def _send(self, name: bytes | None, query: Any, values: Any, formats: Any, script: Sequence[str] = ()) -> Steps:
        conn, execute = self._conn, self.internals.execute
        if script:
            conn.enter_pipeline_mode()
        if name:
            conn.send_query_prepared(name, values, param_formats=formats)
        else:
            conn.send_query_params(query[0], values, param_types=query[1], param_formats=formats)
        if not script:
            return list((yield from execute(conn)))
        for statement in script:
            conn.send_query_params(statement.encode(), None)
        conn.pipeline_sync()
        results = []
        for _ in range(len(script) + 2):  # the call and the sync have results too
            results += yield from execute(conn)
        conn.exit_pipeline_mode()
        return results

    def _send_own(self, query: Any, values: Any, formats: Any) -> Steps:
        """Prepares a call without telling psycopg, which would deallocate it at the next rollback.

        If the statement is not as expected, the call is sent again, and the connection is left to psycopg's policy.
        That would not work inside a transaction, which the error would abort.
        """
        own, results = self._own, []
        if own.dropped != (dropped := self.internals.count_dropped()):
            own.dropped = dropped
            # From a full cache, psycopg deallocates only its oldest statement. Otherwise it has deallocated all.
            if len(self.internals.names) != self._raw.prepared_max:
                own.names = {}
        if query not in own.names:
            name = b"payonce_" + hashlib.sha256(repr(query).encode()).hexdigest()[:32].encode()
            self._conn.send_prepare(name, query[0], param_types=query[1])
            results = yield from self.internals.execute(self._conn)
            if results[0].status != _FATAL_ERROR:
                own.names[query] = name
        if query in own.names:
            results = yield from self._send(own.names[query], query, values, formats)
        if results[0].error_field(_SQLSTATE) not in _UNEXPECTED_STATEMENT:
            return results
        own.is_reliable = False
        self.internals.names.clear()  # psycopg's statements may be lost too, and the handler would fail after its charge
        return (yield from self._send(None, query, values, formats))

    def read_row(self, call: Call, results: list[Any]) -> Row:
        """Returns the call's row, or raises the first error."""
        for result in results:
            if result.status == _FATAL_ERROR:
                raise self.internals.build_error(result, encoding=self._raw.info.encoding)
        transformer = self._transformers[call[0]]
        transformer.set_pgresult(results[0])
        row: Row = transformer.load_row(0, tuple)
        return row
