"""A header that repeats one key never runs the work again, and refusals have the format that the guard was given."""

import json
from typing import Any

import payonce
from fastapi import Depends
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session
from support import AppTest, count_keys, with_driver


class RepeatedKeyTest(AppTest):
    async def check(self, **options: Any) -> None:
        def pay(claim: payonce.Claim) -> None:
            keys.append(claim.key)

        self.start()
        keys, key = [], self.key
        self.route(**options)(pay)
        summaries = [await self.post(header) for header in (f"{key}, {key}", key, f"{key},{key}, {key}")]
        self.assertEqual((summaries, keys), (["201", "201 replay", "201 replay"], [key]))

    async def test_each_way_to_claim(self) -> None:
        def get_db() -> Any:
            with Session(bind) as db:
                if level:
                    db.execute(text("SELECT 1"))
                yield db

        engine = create_engine(with_driver("psycopg2"))
        self.addCleanup(engine.dispose)
        await self.check()
        await self.check(transaction=engine.begin)
        for level in (None, "READ COMMITTED", "REPEATABLE READ"):
            bind = engine.execution_options(isolation_level=level) if level else engine
            await self.check(transaction=Depends(get_db))
        with engine.connect() as connection, connection.begin() as outer:  # as under a test's fixture
            bind = connection
            await self.check(transaction=Depends(get_db))
            outer.rollback()

    async def test_other_commas_are_part_of_the_key(self) -> None:
        self.route()(lambda: None)
        key, joined = self.key, f"{self.key}, {self.key}"
        await self.expect("201", "201 replay", key=key + ",1")
        await self.expect("201", key=f'"{joined}"')  # a stored key may consist of two equal halves
        await self.expect("201 replay", key=joined)
        self.assertEqual([count_keys(name) for name in (key + ",1", joined, key)], [1, 1, 0])

    async def test_key_function_is_taken_literally(self) -> None:
        self.route(key=lambda request: request.headers["idempotency-key"])(lambda: None)
        await self.expect("201")
        await self.expect("201", key=f"{self.key},{self.key}")

    async def test_two_lines_are_refused(self) -> None:
        self.route()(lambda: None)
        await self.expect("400 idempotency_key_repeated", idempotency_key=self.key)


class RefusalTest(AppTest):
    async def test_html_refusals_can_be_turned_off(self) -> None:
        self.start(html_refusals=False)
        self.route()(lambda: None)
        await self.post(key="", sec_fetch_mode="navigate")
        self.assertEqual(json.loads(self.body)["code"], "idempotency_key_missing")

    async def test_only_a_page_navigation_gets_html(self) -> None:
        self.route()(lambda: None)
        browser = "text/html,application/xhtml+xml,*/*;q=0.8"
        for headers, is_page in (
            ({"sec_fetch_mode": "navigate"}, True), ({"accept": browser}, True), ({"accept": "text/html"}, False),
            ({"accept": browser, "sec_fetch_mode": "cors"}, False), ({}, False),
        ):
            await self.post(key="", **headers)
            self.assertEqual(self.body.startswith(b"<!doctype html>"), is_page, headers)
