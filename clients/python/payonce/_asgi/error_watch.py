"""Watches a response outside all middleware, where Starlette responds to an unhandled exception."""

from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from .._core.http import SAFE_METHODS
from .exchange import Exchange
from .marker import OutermostMarker


class ErrorWatch:
    """Intercepts one request's response after it has passed all middleware, including Starlette's error handling."""

    def __init__(self, send: Send) -> None:
        self.is_watching = True
        self.exchanges: list[Exchange] = []
        """This request's exchanges that were interrupted by an exception. Each stays open until Starlette's error response is known."""
        self._send = send

    async def send(self, message: Message) -> None:
        if self.is_watching and self.exchanges:
            await self.exchanges[0].hold(message, self._send, respond_at_once=True)
        else:
            self.is_watching = False  # the client's response has started
            await self._send(message)


class _WatchedStack:
    def __init__(self, app: ASGIApp) -> None:
        self.app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or scope["method"] in SAFE_METHODS:
            return await self.app(scope, receive, send)
        watch = scope["payonce.errors"] = ErrorWatch(send)
        try:
            return await self.app(scope, receive, watch.send)
        finally:
            watch.is_watching = False
            scope.pop("payonce.errors", None)  # the server's send function leads back to the scope
            for exchange in watch.exchanges:
                await exchange.give_up()


def watch_errors(app: Starlette) -> None:
    """Wraps the app's whole middleware stack, so that each request gets an ErrorWatch and passes a marker."""
    build_plain_stack = app.build_middleware_stack

    def build_stack() -> ASGIApp:
        app.user_middleware.insert(0, Middleware(OutermostMarker))
        stack = build_plain_stack()
        # A tracing library may have wrapped build_stack. Such a library expects an instance of Starlette's own middleware class, so
        # return the stack unchanged. add_watch_later then adds the _WatchedStack on the first ASGI call.
        return _WatchedStack(stack) if app.build_middleware_stack is build_stack else stack

    def add_watch_later(app: ASGIApp) -> ASGIApp:
        async def forward(scope: Scope, receive: Receive, send: Send) -> None:
            if owner.middleware_stack and not isinstance(owner.middleware_stack, _WatchedStack):
                owner.middleware_stack = _WatchedStack(owner.middleware_stack)
            await app(scope, receive, send)

        return app if owner.build_middleware_stack is build_stack else forward

    owner = app
    vars(app)["build_middleware_stack"] = build_stack
    app.user_middleware.append(Middleware(add_watch_later))
