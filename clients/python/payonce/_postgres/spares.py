"""Ways to reach a claim's database through the application's data layer, outside the handler's transaction."""

from collections.abc import Awaitable, Callable
from contextlib import closing
from typing import Any

from .._core.private import open_asyncpg_twin
from .connect import connect_with, read_parameters
from .deadline import Deadline
from .drivers import Asyncpg
from .opening import open_within
from .statements import Call, Row

Spare = Callable[[Call, Deadline, str | None], Awaitable[Row]]
"""Runs and commits one call under the given role."""


async def commit_on_twin(raw: Any, call: Call, deadline: Deadline, role: str | None) -> Row:
    """Commits a call on a temporary connection to the same database as the driver's connection `raw`."""
    if hasattr(raw, "fetchrow"):
        twin = await deadline.limit(open_asyncpg_twin(raw))
        with closing(Asyncpg(twin, prepares=False)) as own:
            return await own.commit(call, deadline, role)
    parameters = read_parameters(raw)
    with closing(await open_within(lambda: connect_with(parameters, prepares=False), deadline)) as link:
        return await link.commit(call, deadline, role)
