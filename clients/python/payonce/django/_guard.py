"""Guards Django's views and jobs."""

import asyncio
import functools
import inspect
import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Any, cast

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, connections
from django.http import HttpRequest

from .._claims.attempt import Attempt
from .._claims.decorators import Handler, check_handler, name_handler
from .._claims.nesting import Running
from .._claims.options import Options
from .._core import switch
from .._core.errors import SetupError, log, require_postgresql
from .._core.http import SAFE_METHODS, RefusedError, Response, Result, check_key, is_navigation, present_response
from .._core.private import list_django_blocks, require_members, unwrap_rest_request
from .._core.scope import check_scope, list_parts, report_option_errors, require_scope, warn_about_tenants
from .._core.threads import drive, run_apart
from .._core.wait import count_share
from .._jobs.job import Job
from .._jobs.runner import Runner
from .._postgres.database import Database
from .._postgres.deadline import CLAIM_TIMEOUT
from .._postgres.statements import to_seconds
from ._atomic import AtomicTransaction, has_tenants
from ._database import DjangoDatabase
from ._exchange import Exchange, body_limits, find_exchange, guards, is_in_transaction, is_under_test, open_exchange
from ._middleware import get_session_key
from ._requests import describe_request, read_key, read_note
from ._responses import convert_response, describe_response, read_ending

_MIDDLEWARE = "payonce.django.Middleware"
_MISSING_MIDDLEWARE = f'add "{_MIDDLEWARE}" at the end of MIDDLEWARE'
_MISSING_MARKER = 'add "payonce.django.StoreResponses" at the start of MIDDLEWARE'


class Guard(Runner):
    """Runs a view once per Idempotency-Key, and a job once per key.

    `using` is the alias in DATABASES of the database that has the guard's schema.
    `pool_size` limits the connections that the guard opens itself, for calls that cannot use Django's connection.
    `url` is where those connections go. The default is the database of `using`.
    `claim_timeout` limits the time for connecting and claiming a key.
    `max_waiters` limits how many duplicates may wait at the same time. A waiting view holds its thread, so by default at most 2 views wait.
    `html_refusals=False` makes the guard's refusals JSON even for a browser's page navigation.
    """

    def __init__(
        self, url: str | None = None, *, using: str = DEFAULT_DB_ALIAS, schema: str = "guard", pool_size: int = 10,
        claim_timeout: float | timedelta = CLAIM_TIMEOUT, max_waiters: int | None = None, html_refusals: bool = True,
    ) -> None:
        given = (schema, pool_size, to_seconds(claim_timeout))
        super().__init__(Database(url, *given) if url else DjangoDatabase(using, *given), max_waiters)
        self._using, self._html_refusals = using, html_refusals
        self._is_checked = self._has_transactions = self._has_constant_scope = False
        guards.add(self)

    def check(self) -> None:
        """Raises SetupError unless the database is PostgreSQL and has the SQL that this package needs. The middleware logs that error."""
        self._check_vendor()
        run_apart(self._database.check())
        run_apart(self._database.log_findings())

    def _check_vendor(self) -> None:
        self._database.check_vendor()
        if self._has_transactions:
            require_postgresql(connections[self._using].vendor)

    def _find_problem(self, may_connect: bool) -> str | None:
        if switch.is_on:
            return None
        try:
            self._check_vendor()
        except SetupError as error:
            return str(error)
        problem = run_apart(self._database.find_problem()) if may_connect else None
        return str(problem) if problem else None

    def _check_at_startup(self) -> None:
        """Logs a setup problem instead of raising it, because an application may start before its database is up or migrated."""
        if self._is_checked:
            return
        self._is_checked = True
        if problem := self._find_problem(may_connect=not is_under_test()):  # under test, do not connect: there may be no test database
            log.error("%s", problem)
        elif not (switch.is_on or is_under_test()):
            run_apart(self._database.log_findings())
        if self._has_constant_scope:
            self._warn_about_tenants()

    def _warn_about_tenants(self) -> None:
        if self._using in connections and has_tenants(connections[self._using]):
            warn_about_tenants("django-tenants")

    def close(self) -> None:
        """Closes the guard's own connections. They open again when needed."""
        self._database.close()

    def _choose_job_transaction(self, option: Any, is_async: bool) -> AtomicTransaction | None:
        if not isinstance(option, bool):
            raise TypeError("transaction must be True or False")
        if option and is_async:
            raise TypeError("Django's transactions are synchronous: call run_sync, through sync_to_async if you are in an event loop")
        database = connections[self._using] if self._using in connections and not is_async else None
        if database and is_in_transaction(database) and list_django_blocks(database)[-1:] != [True]:
            raise TypeError("a job cannot run in an atomic block, which could roll back its rows after it has returned; run it outside")
        if is_under_test() and not (switch.is_on or is_async):
            self._database.require_access()
        if not option or (switch.is_on and not _has_database(self._using)):
            return None
        return AtomicTransaction(self._using, is_in_transaction(connections[self._using]), None)

    def _end_job(self, job: Job) -> None:
        if is_under_test():
            self.close()  # otherwise the test runner could not drop its database

    def _present(self, answer: Response, request: Any) -> Response:
        return present_response(answer, request.headers, self._html_refusals)

    def _count_places(self) -> int:
        """Returns how many duplicate requests may wait for a key at the same time.

        Each one holds a web server thread, and the number of threads is unknown. So the limit is 2, or 1 if Django's pool is small.
        """
        pool = getattr(connections[self._using], "pool", None) if self._using in connections else None
        return min(count_share(None), count_share(getattr(pool, "max_size", None)))

    def route[View: Handler](
        self, *, scope: Any, transaction: bool = False, recovers: bool = False, durable_claim: bool = False,
        lease: float | timedelta = 60, ttl: float | timedelta = 86400, limit: int = 1 << 20, store: Sequence[str] = (),
        key: Callable[[Any], object] | None = None, optional: bool = False, classify: Callable[[Response], Result | None] | None = None,
        fingerprint: str | Callable[[Any], object] = "raw", wait: float | timedelta = 0,
        note: Callable[[Any], object] | None = None,
    ) -> Callable[[View], View]:
        """Guards a view function, or a method such as post or create. It goes below every other decorator.

        `scope` identifies the caller. It is a constant, or a function of the request. Its value may be a tuple, such as (tenant, user).
        `transaction` commits the view's writes together with the response.
        The other options are those of payonce.Guard.route, but their functions must be synchronous.
        """
        require_scope(scope)
        if not isinstance(transaction, bool):
            raise TypeError("transaction must be True or False")
        scope = list_parts(scope)
        functions = (*scope, key, fingerprint, note)
        if any(inspect.iscoroutinefunction(option) or hasattr(option, "dependency") for option in functions):
            raise TypeError("in Django, the functions for scope, key, fingerprint and note must be plain and synchronous")
        self._has_transactions |= transaction
        self._has_constant_scope |= len(scope) == 1 and not callable(scope[0])
        options = Options(
            self._database, bool(recovers), to_seconds(lease), to_seconds(ttl), limit, store, key, optional, classify,
            durable_claim=bool(durable_claim), fingerprint=fingerprint, wait=to_seconds(wait), waiters=self._waiters,
            note=note,
        )
        for kind in body_limits if key else ["with header"]:
            body_limits[kind] = max(body_limits[kind], limit)

        def decorate(view: View) -> View:
            if operation := _find_ninja_operation(view):  # decorate_view would put the guard before Ninja's authentication
                if getattr(operation.view_func, "_payonce_options", None) is not options:
                    operation.view_func = self._wrap(operation.view_func, scope, transaction, options)
                return view
            return cast(View, self._wrap(view, scope, transaction, options))

        return decorate

    def _wrap(self, view: Handler, scope: list[Any], is_transactional: bool, options: Options) -> Handler:
        _check_view(view)
        name = name_handler(view)

        @functools.wraps(view)
        def guarded(*args: Any, **kwargs: Any) -> Any:
            request = _find_request((*args, kwargs.get("request")))
            if request is not None and request.method in SAFE_METHODS:
                return view(*args, **kwargs)
            exchange = _require_exchange(request)
            if exchange.running and exchange.running.is_active:
                exchange.running.share_claim(name, options, is_transactional)
                return view(*args, **kwargs)
            if exchange.started:
                attempt = exchange.started
                drive(attempt.resume(options))
            else:
                if not (is_transactional or exchange.departure or switch.is_on):
                    raise ImproperlyConfigured(_MISSING_MARKER)
                is_nested = self._using in exchange.outer_transactions
                attempt = Attempt(options, AtomicTransaction(self._using, is_nested, request) if is_transactional else None, name)
                exchange.guard, exchange.request, exchange.session_key = self, request, get_session_key(request)
                if exchange.is_cancelled:  # read after setting the guard, so that one side always sees the other
                    raise asyncio.CancelledError
                if switch.is_on:
                    _begin_stand_in(attempt, options, request, scope, self._using)
                elif answer := self._begin(attempt, options, request, scope):
                    exchange.answer = self._present(answer, request)
                    return convert_response(exchange.answer, request)
                exchange.claim, exchange.started, exchange.answer = attempt.claim, attempt, None
                exchange.attempt = attempt if attempt.key or attempt.transaction else None
            exchange.running = Running(options, is_transactional, attempt.claim)
            try:
                with exchange.running:
                    response = view(*args, **kwargs)
            except BaseException:
                drive(attempt.abort())
                raise
            attempt.leave_handler(raised=False)
            attempt.returned = read_ending(response)
            if exchange.is_direct and drive(attempt.finish(describe_response(response))):
                raise RuntimeError("the view's transaction did not commit; the logger payonce has the reason")
            return response

        vars(guarded)["_payonce_options"] = options
        return guarded

    def _begin(self, attempt: Attempt, options: Options, request: Any, scope: list[Any]) -> Response | None:
        """Claims the request's key, or returns what to send instead of running the view."""
        try:
            key = read_key(options, request)
            if key is None and options.optional:
                return drive(attempt.begin_unguarded())
            parts = check_scope([part(request) if callable(part) else part for part in scope])
            if len(parts) == 1:
                self._warn_about_tenants()
            begin = functools.partial(attempt.begin, parts, check_key(key), describe_request(options, request))
            # A browser drops its request when the user clicks again, which a view cannot see.
            page = (*parts, key) if options.wait and is_navigation(request.headers) else None
            return drive(options.waiters.repeat(begin, options.wait, self._count_places, page=page))
        except RefusedError as error:
            return error.to_response()


def _find_ninja_operation(view: Handler) -> Any:
    owner = getattr(inspect.unwrap(view), "__self__", None)
    if not any(kind.__module__ == "ninja.operation" for kind in type(owner).__mro__):
        return None
    require_members("ninja")
    return owner


def _check_view(view: Handler) -> None:
    check_handler(view)
    if inspect.iscoroutinefunction(view):
        raise TypeError("a guarded Django view must be synchronous")
    if inspect.isclass(view) or hasattr(view, "view_class") or hasattr(view, "cls") or getattr(view, "__name__", "") == "dispatch":
        raise TypeError("a replay would skip the view's permissions: put @guard.route below @api_view, or on a method such as post")
    if settings.configured and _MIDDLEWARE not in settings.MIDDLEWARE:
        raise ImproperlyConfigured(_MISSING_MIDDLEWARE)


def _find_request(args: Iterable[Any]) -> Any:
    for arg in args:
        if isinstance(unwrap_rest_request(arg), HttpRequest):
            return arg
    if switch.is_on:  # under the stand-in, the request may be a mock
        return None
    if "rest_framework.request" in sys.modules:
        require_members("rest framework")
    raise TypeError(f"a guarded view must be given Django's or REST framework's request; for a mock, {switch.HINT}")


def _require_exchange(request: Any) -> Exchange:
    exchange = find_exchange(request)
    if exchange and ((exchange.running and exchange.running.is_active) or not exchange.is_direct):
        return exchange
    if switch.is_on:
        return open_exchange(request, is_direct=True)
    if _MIDDLEWARE not in settings.MIDDLEWARE:
        raise ImproperlyConfigured(_MISSING_MIDDLEWARE)
    raise ImproperlyConfigured(f"this view is guarded, but was called directly, as with RequestFactory; {switch.HINT}")


def _has_database(using: str) -> bool:
    """Reports whether the database can be used. A test may have no database, as under SimpleTestCase."""
    try:
        connections[using].cursor().close()
    except Exception:
        return False
    return True


def _begin_stand_in(attempt: Attempt, options: Options, request: Any, scope: list[Any], using: str) -> None:
    key, parts = None, []
    with suppress(RefusedError):
        key = None if request is None else read_key(options, request)
    if request is not None:
        with report_option_errors("scope"):
            if key is not None or not options.optional:
                parts = check_scope([part(request) if callable(part) else part for part in scope])
        with report_option_errors("note"):
            read_note(options, request)
        if callable(options.fingerprint):
            with report_option_errors("fingerprint"):
                options.fingerprint(request)
    if attempt.transaction and not _has_database(using):
        attempt.transaction = None
    if drive(attempt.begin_stand_in(key, parts)):
        raise RuntimeError("the view's transaction did not begin; the logger payonce has the reason")
