"""Sends the guard's statements on a driver's own connection, in as few round trips as that driver allows."""

import inspect
from abc import ABC, abstractmethod
from collections.abc import Generator, Sequence
from functools import cache
from importlib import import_module
from typing import Any

from ._contract import CONTRACT
from ._transaction import Call, Row, to_placeholders

DRIVERS = ("psycopg", "psycopg2", "asyncpg")
_BOOLEAN, _BYTEA, _INTEGER = 16, 17, 23  # PostgreSQL's type IDs
_COMMAND_OK, _TUPLES_OK, _FATAL_ERROR = 1, 2, 7  # libpq's result statuses


class Wire(ABC):
    """Statements begin a transaction if none is open. With a synchronous driver, the methods block and never suspend."""

    is_async = False

    def __init__(self, raw: Any) -> None:
        self._raw = raw

    @abstractmethod
    def is_idle(self) -> bool:
        """Reports whether no transaction is open."""

    @abstractmethod
    async def send(self, calls: Sequence[Call]) -> None: ...

    @abstractmethod
    async def fetch(self, call: Call) -> Row: ...

    async def enter(self, call: Call, following: Sequence[Call]) -> Row:
        """Returns the row of enter_request. The following statements run at least if it claims the key."""
        row = await self.fetch(call)
        if row[0] == "claimed" and following:
            await self.send(following)
        return row

    @abstractmethod
    async def commit(self, calls: Sequence[Call] = ()) -> bool:
        """Runs the calls and commits unless one fails. Returns False if a synchronous standby may lack the commit."""

    @abstractmethod
    async def rollback(self) -> None: ...


def _to_literal(value: object) -> str:
    if isinstance(value, str) and value.isascii() and value:  # the same in every server encoding
        return r"E'\x" + value.encode().hex(" ").replace(" ", r"\x") + "'"
    if isinstance(value, str):
        return f"pg_catalog.convert_from({_to_literal(value.encode())}, 'UTF8')"
    if isinstance(value, bytes):
        return rf"E'\\x{value.hex()}'"
    if isinstance(value, bool | float):
        return str(value)
    return "NULL" if value is None else f"{value:d}"


def _to_script(calls: Sequence[Call]) -> str:
    """A script cannot have parameters, so text and bytes are written in hexadecimal."""
    return "; ".join(to_placeholders(statement) % tuple(map(_to_literal, args)) for statement, args in calls)


@cache
def _load_psycopg() -> tuple[Any, bool]:
    """Returns the module, and whether its libpq can send several statements with parameters at once."""
    psycopg = import_module("psycopg")
    return psycopg, psycopg.Pipeline.is_supported()


class PsycopgWire(Wire):
    """Uses libpq directly. psycopg's own pipeline waits for BEGIN, and its cursors cost more than the statements do."""

    def __init__(self, raw: Any) -> None:
        super().__init__(raw)
        self.is_async = inspect.iscoroutinefunction(raw.wait)
        self._psycopg, self._has_pipeline = _load_psycopg()
        self._encoding = raw.info.encoding.replace("ascii", "utf-8")  # as psycopg treats SQL_ASCII
        self._chain = " AND CHAIN" if raw._num_transactions else ""  # a transaction() block expects to end one

    def is_idle(self) -> bool:
        return not self._raw.pgconn.transaction_status

    async def send(self, calls: Sequence[Call]) -> None:
        await self._run(calls)

    async def fetch(self, call: Call) -> Row:
        return await self.enter(call, ())

    async def enter(self, call: Call, following: Sequence[Call]) -> Row:
        result = next(result for result in await self._run([call, *following]) if result.status == _TUPLES_OK)
        return tuple(self._decode(result.ftype(column), result.get_value(0, column)) for column in range(result.nfields))

    async def commit(self, calls: Sequence[Call] = ()) -> bool:
        routines: list[str] = []

        def listen(notice: Any) -> None:
            routines.append(notice.source_function)

        self._raw.add_notice_handler(listen)
        try:
            await self._run([*calls, ("COMMIT" + self._chain, ())])
        finally:
            self._raw.remove_notice_handler(listen)
        return not any(routine in CONTRACT["standby_warnings"] for routine in routines)

    async def rollback(self) -> None:
        if not self.is_idle():
            await self._run([("ROLLBACK" + self._chain, ())])

    async def _run(self, calls: Sequence[Call]) -> list[Any]:
        raw = self._raw
        try:
            if self.is_async:
                async with raw.lock:
                    results = await raw.wait(self._exchange(calls))
            else:
                with raw.lock:
                    results = raw.wait(self._exchange(calls))
        except BaseException:
            raw.pgconn.finish()  # results may still be on their way
            raise
        for result in results:
            if result.status == _FATAL_ERROR:
                error = self._psycopg.errors.error_from_result(result, encoding=self._encoding)
                raise error if error.sqlstate else self._psycopg.OperationalError(str(error))
        return list(results)

    def _exchange(self, calls: Sequence[Call]) -> Generator[Any, Any, list[Any]]:
        pgconn, generators = self._raw.pgconn, self._psycopg.generators
        if self.is_idle():
            calls = [(self._raw._get_tx_start_command().decode(), ()), *calls]
        if not self._has_pipeline:
            pgconn.send_query(_to_script(calls).encode())
            return list((yield from generators.execute(pgconn)))
        pgconn.enter_pipeline_mode()
        # It prepares only where psycopg has done so, which shows that no pooler forbids it. A repeated statement would get two names.
        may_prepare = bool(self._raw._prepared._names) and self._raw.prepare_threshold is not None and len(dict(calls)) == len(calls)
        commands = [command for call in calls for command in self._queue(*call, may_prepare)]
        pgconn.pipeline_sync()
        yield from generators.send(pgconn)
        results = []
        for new_names in (*commands, None):
            received = yield from generators.fetch_many(pgconn)
            if new_names and received and received[0].status == _COMMAND_OK:
                self._raw._prepared._names.update(new_names)
            results += received
        pgconn.exit_pipeline_mode()
        return results

    def _queue(self, statement: str, args: Row, may_prepare: bool) -> list[dict[object, bytes]]:
        """Returns, for each command that it adds to the pipeline, what that command prepares. psycopg's cache deallocates it later."""
        pgconn, prepared, key = self._raw.pgconn, self._raw._prepared, (statement.encode(), "payonce")
        values = [arg if arg is None or isinstance(arg, bytes) else str(arg).encode(self._encoding) for arg in args]
        formats = [int(isinstance(arg, (str, bytes))) for arg in args]  # binary, or libpq would cut text off at a zero byte
        if not may_prepare:
            pgconn.send_query_params(key[0], values, None, formats)
            return [{}]
        if name := prepared._names.get(key):
            pgconn.send_query_prepared(name, values, formats)
            return [{}]
        name = b"payonce_%d" % prepared._prepared_idx
        prepared._prepared_idx += 1
        pgconn.send_prepare(name, key[0])
        pgconn.send_query_prepared(name, values, formats)
        return [{key: name}, {}]

    def _decode(self, type_id: int, value: bytes | None) -> object:
        if value is None:
            return None
        if type_id == _BYTEA:
            return self._psycopg.pq.Escaping().unescape_bytea(value)
        if type_id == _BOOLEAN:
            return value == b"t"
        return int(value) if type_id == _INTEGER else value.decode(self._encoding)


class Psycopg2Wire(Wire):
    """psycopg2 tracks the transaction itself, so BEGIN and COMMIT are left to it."""

    _READ_ROW = (
        "SELECT * FROM pg_catalog.json_to_record(pg_catalog.current_setting('payonce.entered')::json)"
        " AS r(outcome text, status int, headers text, body bytea, ticket text, recovered boolean, downstream_key text, confirm boolean)"
    )

    def is_idle(self) -> bool:
        return not self._raw.get_transaction_status()

    def _run(self, calls: Sequence[Call]) -> Row:
        with self._raw.cursor(cursor_factory=import_module("psycopg2.extensions").cursor) as cursor:
            cursor.execute("; ".join(to_placeholders(statement) for statement, _ in calls), [arg for _, args in calls for arg in args])
            row = cursor.fetchone() if cursor.description else ()
        return tuple(bytes(value) if isinstance(value, memoryview) else value for value in row)

    async def send(self, calls: Sequence[Call]) -> None:
        self._run(calls)

    async def fetch(self, call: Call) -> Row:
        return self._run([call])

    async def enter(self, call: Call, following: Sequence[Call]) -> Row:
        """psycopg2 returns only the last result of a script, so the row waits in a setting of the transaction."""
        keep_row = f"SELECT pg_catalog.set_config('payonce.entered', pg_catalog.to_json(r)::text, true) IS NULL FROM ({call[0]}) AS r"
        return self._run([(keep_row, call[1]), *following, (self._READ_ROW, ())])

    async def commit(self, calls: Sequence[Call] = ()) -> bool:
        """psycopg2 has only the translated text of a notice, so any notice counts as the standby's warning."""
        if calls:
            self._run(calls)
        earlier, self._raw.notices = self._raw.notices, []
        try:
            self._raw.commit()
            return not self._raw.notices
        finally:
            self._raw.notices = earlier

    async def rollback(self) -> None:
        self._raw.rollback()


class AsyncpgWire(Wire):
    """A connection inside a transaction() block. Subclasses begin and end transactions for other owners."""

    is_async = True

    def is_idle(self) -> bool:
        return not self._raw.is_in_transaction()

    async def _begin(self) -> None:
        if self.is_idle():
            raise RuntimeError("the handler has ended the guard's transaction")

    async def _end(self, script: str) -> None:
        await self._raw.execute(script + " AND CHAIN")  # the block expects to end a transaction

    async def _fetch(self, statement: str, args: Row) -> Row:
        return tuple(await self._raw.fetchrow(statement, *args))

    async def send(self, calls: Sequence[Call]) -> None:
        await self._begin()
        await self._raw.execute(_to_script(calls))

    async def fetch(self, call: Call) -> Row:
        await self._begin()
        return await self._fetch(*call)

    async def commit(self, calls: Sequence[Call] = ()) -> bool:
        await self._begin()
        routines: list[str] = []

        def listen(_: Any, message: Any) -> None:
            routines.append(message.server_source_function)

        self._raw.add_log_listener(listen)
        try:
            await self._end(_to_script([*calls, ("COMMIT", ())]))
        finally:
            self._raw.remove_log_listener(listen)
        return not any(routine in CONTRACT["standby_warnings"] for routine in routines)

    async def rollback(self) -> None:
        await self._end("ROLLBACK")


def open_wire(raw: Any) -> Wire:
    """Takes a connection of psycopg, asyncpg or psycopg2."""
    return PsycopgWire(raw) if hasattr(raw, "pgconn") else AsyncpgWire(raw) if hasattr(raw, "fetchrow") else Psycopg2Wire(raw)
