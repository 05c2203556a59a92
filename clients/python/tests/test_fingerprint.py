"""What counts as the same request."""

from typing import Any

from fastapi import Depends, Header, Request
from support import AppTest


async def read_amount(request: Request) -> Any:
    return (await request.json())["amount"]


class RouteTest(AppTest):
    def serve(self, **options: Any) -> None:
        key = self.key
        self.start()
        self.key = key
        self.route(**options)(self.handle)

    async def handle(self) -> None: ...

    async def check(self, *cases: tuple[bytes, str]) -> None:
        self.assertEqual([(body, await self.post(body=body)) for body, _ in cases], list(cases))

    async def test_json_and_a_key_stored_as_raw(self) -> None:
        for has_transaction in (False, True):
            self.start()
            self.serve(transaction=has_transaction)
            await self.check((b'{"b": 1, "a": 2}', "201"), (b'{"a":2,"b":1}', "422 key_reused"))
            self.assertIn(b"may have succeeded", self.body)
            self.serve(transaction=has_transaction, fingerprint="json")
            await self.check((b'{"b": 1, "a": 2}', "201 replay"))
            self.key += "-new"
            await self.check((b'{"b": 1, "a": 2}', "201"), (b'{"a":2.0,"b":1}', "201 replay"), (b'{"a":3,"b":1}', "422 key_reused"))

    async def test_long_numbers_are_not_rounded(self) -> None:
        self.serve(fingerprint="json")
        await self.check((b"[9007199254740993]", "201"), (b"[9007199254740993]", "201 replay"), (b"[9007199254740992]", "422 key_reused"))

    async def test_function(self) -> None:
        self.serve(fingerprint=read_amount)
        await self.check(
            (b'{"amount":5,"sent":1}', "201"), (b'{"amount":5,"sent":2}', "201 replay"), (b'{"amount":6}', "422 key_reused"),
            (b"{}", "400 body_malformed"),
        )
        self.key += "-nothing"
        await self.check((b'{"amount":null,"sent":1}', "201"), (b'{"amount":null,"sent":2}', "422 key_reused"))

    async def test_dependency(self) -> None:
        def read_cart(cart: str = Header()) -> str:
            return cart

        self.serve(fingerprint=Depends(read_cart))
        summaries = [await self.post(body=body, cart=cart) for body, cart in ((b"1", "a"), (b"2", "a"), (b"1", "b"))]
        self.assertEqual(summaries, ["201", "201 replay", "422 key_reused"])
