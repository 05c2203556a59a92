"""What counts as the same request."""

import base64
import json
import random
import unittest
from decimal import Decimal
from pathlib import Path
from typing import Any

from fastapi import Depends, Header, Request
from payonce._core.fingerprint import canonicalize_json, serialize_fingerprint
from payonce._core.http import RefusedError
from support import AppTest

VECTORS = Path(__file__).parents[2] / "testdata" / "fingerprints.json"


def make_value(chance: random.Random, depth: int = 0) -> Any:
    def make_text() -> str:
        return "".join(chance.choices('ab"\\/\0\n\x7fé茶\uff5e😀', k=chance.randrange(4)))

    match chance.randrange(6 if depth < 4 else 4):
        case 0:
            return chance.choice([None, True, False])
        case 1:
            return make_text()
        case 2 | 3:
            return Decimal(chance.randrange(-(10**15) + 1, 10**15) // 10 ** chance.randrange(15)).scaleb(chance.randrange(-30, 30))
        case 4:
            return [make_value(chance, depth + 1) for _ in range(chance.randrange(4))]
    return {make_text(): make_value(chance, depth + 1) for _ in range(chance.randrange(4))}


def spell(value: Any, chance: random.Random) -> str:
    """Serializes a value as JSON, with random member order, whitespace, escapes and exponents."""
    if isinstance(value, dict):
        members = chance.sample(list(value.items()), len(value))
        text = "{" + ",".join(f"{spell(name, chance)}:{spell(member, chance)}" for name, member in members) + "}"
    elif isinstance(value, list):
        text = "[" + ",".join(spell(item, chance) for item in value) + "]"
    elif isinstance(value, Decimal):
        text = format(value, chance.choice("eEg"))
    else:
        text = json.dumps(value, ensure_ascii=chance.random() < 0.5)
    return chance.choice(["", " ", "\r\n\t"]) + text


class CanonicalFormTest(unittest.TestCase):
    def test_vectors_of_all_packages(self) -> None:
        for case in json.loads(VECTORS.read_bytes())["cases"]:
            form = canonicalize_json(base64.b64decode(case["body"]))
            self.assertEqual(form and form.decode(), case["canonical"], case["name"])

    def test_spellings_share_a_form_that_keeps_the_value(self) -> None:
        chance = random.Random(8785)
        for _ in range(1000):
            value = make_value(chance)
            form = canonicalize_json(spell(value, chance).encode())
            self.assertEqual(canonicalize_json(spell(value, chance).encode()), form)
            self.assertEqual(json.loads(form, parse_int=Decimal, parse_float=Decimal), value)

    def test_damaged_json_is_raw_or_keeps_its_value(self) -> None:
        chance = random.Random(7493)
        for _ in range(2000):
            body = bytearray(spell(make_value(chance), chance).encode())
            body[chance.randrange(len(body))] = chance.choice(b'0919eE.-"\\u{}[],:\xff')
            if form := canonicalize_json(bytes(body)):
                self.assertEqual(json.loads(form, parse_float=Decimal), json.loads(body, parse_float=Decimal), body)

    def test_huge_inputs_are_raw(self) -> None:
        for body in (b"[" * 500_000 + b"]" * 500_000, b"9" * 1_000_000, b"1e" + b"9" * 1_000_000):
            self.assertIsNone(canonicalize_json(body))

    def test_results_of_a_function_lose_nothing(self) -> None:
        form = serialize_fingerprint({"b": [2**70, Decimal("0.10")], "a": "茶"})
        self.assertEqual(form.decode(), '{"a":"茶","b":[1180591620717411303424,"0.10"]}')
        for value in (object(), {1: "a"}, {"a", "b"}):
            self.assertRaises(RefusedError, serialize_fingerprint, value)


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
