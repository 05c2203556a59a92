"""The options of one guarded route or job."""

import inspect
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from .._core.contract import CONTRACT
from .._core.http import Response, Result
from .._core.wait import Waiters
from .._postgres.database import Database


@dataclass(frozen=True)
class Options:
    database: Database
    recovers: bool
    lease: float
    ttl: float
    limit: int
    store: Sequence[str]
    key: Any = None
    optional: bool = False
    classify: Callable[[Response], Result | None] | None = None
    durable_claim: bool = False
    fingerprint: Any = "raw"
    note: Any = None
    wait: float = 0
    waiters: Waiters = field(default_factory=Waiters)
    reported: set[str] = field(default_factory=set)
    """The warnings that were logged once for a handler. The one about an unused transaction has only its name."""

    def __post_init__(self) -> None:
        if not (0 < self.lease <= 86400 and self.lease <= self.ttl <= 3650 * 86400):
            raise ValueError("lease must be above 0 and at most a day; ttl at least the lease and at most 3650 days")
        if not 0 <= self.wait <= 86400:
            raise ValueError("wait must be between 0 and a day")
        if not (self.key is None or callable(self.key) or hasattr(self.key, "dependency")):
            raise TypeError("key must be a function of the request")
        if not (self.fingerprint in ("raw", "json") or callable(self.fingerprint) or hasattr(self.fingerprint, "dependency")):
            raise TypeError('fingerprint must be "raw", "json" or a function of the request')
        if not (self.note is None or callable(self.note) or hasattr(self.note, "dependency")):
            raise TypeError("note must be a function of the request")
        if not (self.classify is None or callable(self.classify)) or inspect.iscoroutinefunction(self.classify):
            raise TypeError("classify must be a synchronous function of the response")
        object.__setattr__(self, "store", (self.store,) if isinstance(self.store, str) else tuple(self.store))

    @cached_property
    def stored_names(self) -> dict[str, str]:
        return {name.lower(): name for name in (*self.store, *CONTRACT["stored_headers"])}
