"""The canonical form of JSON."""

import base64
import json
import random
import unittest
from decimal import Decimal
from pathlib import Path
from typing import Any

from payonce._core.fingerprint import canonicalize_json, serialize_fingerprint
from payonce._core.http import RefusedError

VECTORS = Path(__file__).parents[3] / "testdata" / "fingerprints.json"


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
