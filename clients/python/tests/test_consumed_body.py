"""A body without Content-Length that earlier ASGI middleware has read."""

from typing import Any

import payonce
from fastapi import Request
from support import AppTest


class ReadFirst:
    """Passes on an empty body or a copy, as Starlette's BaseHTTPMiddleware does after stream() or body()."""

    def __init__(self, app: Any, keeps_body: bool) -> None:
        self.app, self.keeps_body = app, keeps_body

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        body = await Request(scope, receive).body()
        unread = [{"type": "http.request", "body": body if self.keeps_body else b""}]

        async def pass_on() -> Any:
            return unread.pop() if unread else await receive()

        await self.app(scope, pass_on, send)


class ConsumedBodyTest(AppTest):
    def serve(self, keeps_body: bool, has_inner_marker: bool = False) -> None:
        self.start()
        self.charges = 0

        async def charge() -> None:
            self.charges += 1

        self.route()(charge)
        if has_inner_marker:
            self.app.add_middleware(payonce.StoreResponses)
        self.app.add_middleware(ReadFirst, keeps_body=keeps_body)

    async def test_consumed_body_is_not_taken_for_an_empty_one(self) -> None:
        for has_inner_marker in (False, True):
            with self.subTest(has_inner_marker=has_inner_marker):
                self.serve(keeps_body=False, has_inner_marker=has_inner_marker)
                await self.expect("500", body=b'{"amount":10}')
                self.assertIn("has consumed the body", str(self.error))
                self.assertEqual(self.charges, 0)
                await self.expect("201", "201 replay", body=b"")

    async def test_kept_body_is_compared(self) -> None:
        self.serve(keeps_body=True)
        await self.expect("201", "201 replay", body=b'{"amount":10}')
        await self.expect("422 key_reused", body=b'{"amount":99}')
        self.assertEqual(self.charges, 1)
