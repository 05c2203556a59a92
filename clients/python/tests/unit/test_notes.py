"""Notes and references."""

import json
import random
import unittest
from decimal import Decimal
from pathlib import Path

from payonce._core.notes import derive_reference, write_note


class NoteTest(unittest.TestCase):
    def test_references_of_all_packages(self) -> None:
        for case in json.loads((Path(__file__).parents[3] / "testdata" / "references.json").read_bytes()):
            self.assertEqual(derive_reference(case["downstream_key"], case["step"]), case["reference"])
        for key, step in (("a", ""), ("a", None), ("", "charge")):
            self.assertRaises(ValueError, derive_reference, key, step)

    def test_bad_notes_are_named(self) -> None:
        self.assertEqual(write_note({"amount": Decimal("0.10")}), '{"amount":"0.10"}')
        for note in (None, [], "{}", {"a": {1}}, {"a": float("nan")}, {"a": "\ud800"}, {"\0": 1}, {"a": "茶" * 681}):
            self.assertRaisesRegex((TypeError, ValueError), "^note ", write_note, note)

    def test_only_a_real_nul_is_refused(self) -> None:
        chance = random.Random(2048)
        for _ in range(1000):
            text = "".join(chance.choices(["\\", "u0000", "\0", '"', "茶"], k=4))
            if "\0" in text:
                self.assertRaises(ValueError, write_note, {"a": text})
            else:
                self.assertEqual(json.loads(write_note({"a": text})), {"a": text})
