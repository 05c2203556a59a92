"""A database that the guard reaches on connections of its own."""

import asyncio
import json
import os
import re
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import Any
from weakref import WeakSet

from .._core.contract import CONTRACT, get_statements, sql
from .._core.errors import (
    NO_PRIVILEGE,
    SetupError,
    get_sqlstate,
    is_sql_missing,
    is_transient,
    log,
    require_postgresql,
)
from .._core.threads import Work, find_loop, get_background_loop, is_in_loop
from .connect import Connector, build_connector
from .deadline import CLAIM_TIMEOUT, FINISH_TIMEOUT, Deadline
from .drivers import Link
from .pool import LoopPool, Pool, SuppliedPool, ThreadPool
from .statements import Call, Row, fetch
from .urls import write_url

_PURGE_TIMEOUT = 60.0


class Database:
    """The guard's connection pools for one database. Connections open on first use.

    Each event loop has its own pool, so that a call need not switch threads. Synchronous threads share a pool of blocking connections.
    """

    def __init__(self, source: Any, schema: str, size: int = 10, claim_timeout: float = CLAIM_TIMEOUT) -> None:
        if size < 1:
            raise ValueError("pool_size must be at least 1")
        if not 0 < claim_timeout <= 3600:
            raise ValueError("claim_timeout must be above 0 and at most an hour")
        self.statements, self.claim_timeout = get_statements(schema), claim_timeout
        self.supplied: SuppliedPool | None = None
        self._schema, self._size, self._vendor = schema, size, "postgresql"
        self._connector: Connector | None = None
        # Keyed by the event loop (or the process ID, for threads), and by whether the pool serves handlers.
        self._pools: dict[tuple[asyncio.AbstractEventLoop | int, bool], Pool] = {}
        self._server_loop: asyncio.AbstractEventLoop | None = None
        self._siblings: WeakSet[Database] = WeakSet()
        self._diagnosis: tuple[float, SetupError | None] = (float("-inf"), None)
        if hasattr(source, "render_as_string"):  # SQLAlchemy's URL
            source = write_url(source)
        if isinstance(source, Connector):
            self._connector = source
        elif isinstance(source, str) and source:
            if scheme := re.match(r"(\w+)(?:\+\w+)?://", source):
                self._vendor = scheme[1]
            with suppress(SetupError):  # tests that use another kind of database need no PostgreSQL driver
                require_postgresql(self._vendor)
                self._connector = build_connector(source)
        else:
            self.supplied = SuppliedPool(source)

    def add_sibling(self, connector: Connector) -> Database:
        """Returns a new Database with the same options but another connector. It is closed whenever this Database is closed."""
        self._siblings.add(sibling := Database(connector, self._schema, self._size, self.claim_timeout))
        return sibling

    def check_vendor(self) -> None:
        require_postgresql(self._vendor)

    def require_access(self) -> None:
        """Raises if the calling thread must not use this database."""

    async def _connect(self) -> Link:
        require_postgresql(self._vendor)
        assert self._connector
        return await self._connector.connect()

    def can_lend(self) -> bool:
        """Reports whether get_pool works in the calling thread."""
        return not self.supplied and (is_in_loop() or not self._connector or self._connector.can_block)

    def get_pool(self, serves_handlers: bool = False) -> Pool:
        """Returns a pool.

        Connections that handlers hold come from a separate pool, so that they cannot starve the guard's short calls.
        """
        name = (asyncio.get_running_loop() if is_in_loop() else os.getpid(), serves_handlers)
        if name not in self._pools:
            for other in list(self._pools):  # drop the pools of closed loops: test clients start a new loop for each request
                if not isinstance(other[0], int) and other[0].is_closed():
                    self._pools.pop(other, None)
            pool = LoopPool(self._connect, self._size, self._close_blocking) if is_in_loop() else ThreadPool(self._connect, self._size)
            return self._pools.setdefault(name, pool)
        return self._pools[name]

    def note_server_loop(self) -> None:
        """Remembers the web server's event loop, and creates its pool.

        The pool is created even if only worker threads use the database. It notices when the loop ends, and then closes the threads' idle
        connections too.
        """
        if self._server_loop is not (loop := asyncio.get_running_loop()):
            self._server_loop = loop
            self.get_pool()

    async def commit(self, call: Call, deadline: Deadline, role: str | None = None, is_brief: bool = False) -> Row:
        """Runs and commits one call, without retries.

        With is_brief, a connection that is opened for the call is closed after it. Left idle, it could keep the
        application from connecting when the database's connection limit is reached.
        """
        if self.can_lend():
            return await self.get_pool().commit(call, deadline, role, is_brief)
        if self.supplied and is_in_loop():
            return await self.supplied.commit(call, deadline, role)
        return self._run_in_loop(self.commit(call, deadline, role, is_brief))

    def _run_in_loop[T](self, work: Work[T]) -> T:
        """Runs work on an event loop in another thread, and blocks until it is done. Synchronous code needs this to use an async driver."""
        return asyncio.run_coroutine_threadsafe(work, self._find_serving_loop() or get_background_loop(os.getpid())).result()

    def _find_serving_loop(self) -> asyncio.AbstractEventLoop | None:
        """Returns an event loop that can run work for a synchronous caller, or None.

        It prefers the loop of a pool that the application supplied. Otherwise it uses the web server's loop, unless the caller is blocking
        that loop.
        """
        loop = self.supplied.loop if self.supplied and self.supplied.loop else self._server_loop
        return loop if loop and loop.is_running() and (self.supplied or loop is not find_loop()) else None

    def require_progress(self) -> None:
        """Raises if a synchronous call would deadlock, because its thread is blocking the event loop that the call needs."""
        if self.supplied and not is_in_loop() and find_loop():
            raise TypeError("a _sync method would block the event loop of the guard's pool: await run or purge")

    def _close_blocking(self) -> None:
        for database in (self, *self._siblings):
            for (owner, _), pool in list(database._pools.items()):
                if owner == os.getpid():
                    pool.close_idle()

    def close(self) -> None:
        """Closes all pools. Any thread may call it, and they open again when needed."""
        for sibling in list(self._siblings):
            sibling.close()
        pools, self._pools, self._server_loop = self._pools, {}, None
        for (owner, _), pool in pools.items():
            with suppress(RuntimeError):  # the loop has been closed
                if isinstance(owner, int):
                    if owner == os.getpid():
                        pool.close()
                elif owner.is_running() and not (is_in_loop() and owner is asyncio.get_running_loop()):
                    owner.call_soon_threadsafe(pool.close)
                else:
                    pool.close()

    async def _fetch_alone(self, statement: str) -> Row:
        """Runs and commits a statement outside the guard's own pools. The result is empty unless the statement is a SELECT."""
        if self.supplied:
            async with self.supplied.begin() as tx:
                return await fetch(tx, statement, ())
        link = await self._connect()
        try:
            if statement.startswith("SELECT"):
                return await link.fetch((statement, ()))
            await link.execute(statement)
            return ()
        finally:
            link.close()

    async def read_name(self) -> str:
        return str((await self._fetch_alone("SELECT pg_catalog.current_database()"))[0])

    def is_runners(self, name: str) -> bool:
        """Reports whether a test runner created the database with this name."""
        return False

    async def install(self, role: str | None = None) -> None:
        await self._fetch_alone(sql(self._schema, role=role))
        self._diagnosis = (float("-inf"), None)

    async def check(self) -> None:
        """Raises SetupError if the guard's SQL is missing or too old. Connection errors and timeouts are raised too."""
        installed, needed = 0, CONTRACT["guard_version"]
        try:
            installed = (await Deadline(self.claim_timeout).limit(self._fetch_alone(self.statements["version"])))[0]
        except Exception as error:
            if get_sqlstate(error) == NO_PRIVILEGE:
                raise SetupError(f"{error}; {CONTRACT['messages']['no_access'].format(schema=self._schema)}") from error
            if not is_sql_missing(error):
                raise
        if installed < needed:
            message = CONTRACT["messages"]["old_sql" if installed else "no_sql"]
            raise SetupError(message.format(installed=installed, needed=needed, schema=self._schema))

    async def list_findings(self) -> list[list[str]]:
        """Returns the severity and text of each fault in grants, settings, indexes, purging and reconciling."""
        row = await asyncio.wait_for(self._fetch_alone(self.statements["check"]), self.claim_timeout)
        return list(json.loads(row[0]))

    async def log_findings(self) -> None:
        try:
            for _, text in await self.list_findings():
                log.warning("%s", text)
        except Exception as error:
            report = log.info if is_transient(error) else log.warning
            report("could not check the guard's installation: %s", error)

    async def purge(self) -> int:
        """Deletes expired keys, in batches that commit one by one, and returns their number."""
        total, whole = 0, (self.statements["purge"], ())
        call: Call = (self.statements["purge_batch"], ("-infinity",))
        while True:
            deadline = Deadline(_PURGE_TIMEOUT)
            try:
                deleted, *last = await deadline.repeat(partial(self.commit, call, deadline), tries=2)
            except Exception as error:
                if get_sqlstate(error) != NO_PRIVILEGE or call is whole:
                    raise
                call = whole  # a role may have been granted only purge_expired
                continue
            if any(last):  # resume there, because deleted keys stay in the index while a backup holds a snapshot
                call = (call[0], tuple(last))
            if not total:  # after the last batch, this check could read all the deleted keys again
                await self._log_overdue()
            if not deleted:
                return total
            total += deleted

    async def _log_overdue(self) -> None:
        try:
            [warning] = await self.commit((self.statements["overdue"], ()), Deadline(_PURGE_TIMEOUT))
        except Exception as error:
            warning = f"{CONTRACT['messages']['overdue_unknown']}: {error}"
        if warning:
            log.warning("%s", warning)

    async def find_problem(self) -> SetupError | None:
        """Like check, but returns the SetupError, and only logs other errors. A SetupError is cached for FINISH_TIMEOUT seconds."""
        if not is_in_loop():
            return self._run_in_loop(self.find_problem())
        asked_at, problem = self._diagnosis
        if monotonic() - asked_at > FINISH_TIMEOUT:
            self._diagnosis, problem = (monotonic(), problem), None
            try:
                await self.check()
            except SetupError as error:
                problem = error
            except Exception as error:
                log.info("could not check the version of the guard's SQL: %s", error)
            self._diagnosis = (monotonic() if problem else float("-inf"), problem)
        return problem

    async def delete_keys(self, condition: str) -> None:
        # Set a lock timeout, because a test's open transaction may have locked a key, and the DELETE would then wait forever.
        statement = f"SET LOCAL lock_timeout = '{FINISH_TIMEOUT:g}s'; {self.statements['reset']} WHERE {condition}"
        try:
            await self._fetch_alone(f"DO $$ BEGIN {statement}; END $$")
        except Exception:
            if is_in_loop():
                await self.check()
            raise
