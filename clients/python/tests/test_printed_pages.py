"""The quick start and the webhook receivers, as their pages print them."""

import asyncio
import hmac
import json
import os
from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any
from unittest.mock import patch

import httpx
import payonce
import psycopg
from fastapi import BackgroundTasks, Depends
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session
from support import AppTest, count_writes, create_database, read_example, with_driver


class PageTest(AppTest):
    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        url = stack.enter_context(create_database())
        self.db = stack.enter_context(psycopg.connect(url, autocommit=True))
        self.db.execute(payonce.sql())
        self.db.execute(read_example("CREATE TABLE accounts") + "CREATE TABLE orders (id text)")
        stack.enter_context(patch.dict(os.environ, DATABASE_URL=url, WEBHOOK_SECRET="secret"))
        source = "".join(map(read_example, ("def charge(", "def create_order(order", "def receive_alipay(")))
        self.names: dict[str, Any] = {"__name__": "shop"}
        exec(source.replace("Guard(engine)", "Guard(engine, claim_timeout=120)"), self.names)
        stack.callback(self.names["engine"].dispose)
        self.addAsyncCleanup(self.names["guard"].close)

    async def send(self, path: str, body: Any, **headers: str) -> httpx.Response:
        transport = httpx.ASGITransport(self.names["app"], raise_app_exceptions=False)
        async with httpx.AsyncClient(transport=transport, base_url="http://shop.test") as client:
            headers = {"content-type": "application/json", "x-user": "ann", **headers}
            return await client.post(path, content=json.dumps(body), headers=headers)

    def fetch(self, query: str) -> Any:
        return self.db.execute(query).fetchone()[0]

    async def test_quick_start_survives_the_end_of_all_connections(self) -> None:
        for key, path in enumerate(["/charges", "/charges", "/orders", "/orders"]):
            self.assertEqual((await self.send(path, {}, **{"idempotency-key": str(key)})).status_code, 201)
            self.db.execute("""SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
                                WHERE datname = current_database() AND pid <> pg_backend_pid()""")
        self.assertEqual(self.fetch("SELECT count(*) FROM orders"), 4)

    async def test_quick_start_without_a_key_and_with_invalid_input(self) -> None:
        key = {"idempotency-key": "1"}
        responses = [await self.send("/charges", body, **own) for body, own in (({}, {}), (7, key), ({}, key))]
        self.assertEqual([response.status_code for response in responses], [400, 422, 201])

    async def notify(self, provider: str, event: Any) -> str:
        signature = hmac.new(b"secret", json.dumps(event).encode(), "sha256").hexdigest()
        return (await self.send("/webhooks/" + provider, event, **{"x-signature": signature})).raise_for_status().text

    async def notify_alipay(self, status: str, order: str = "a", trade: str = "T1") -> None:
        event = {"trade_status": status, "trade_no": trade, "out_trade_no": order}
        self.assertEqual(await self.notify("alipay", event), "success")

    def top_up(self) -> None:
        self.db.execute("INSERT INTO accounts VALUES ('ann')")
        self.db.execute("INSERT INTO top_ups VALUES ('a', 'ann', 5), ('b', 'ann', 70)")

    def pass_days(self, days: int) -> None:
        columns = ("created_at", "locked_at", "lease_until", "completed_at", "expires_at")
        changes = ", ".join(f"{column} = {column} - interval '{days} days'" for column in columns)
        self.db.execute("UPDATE guard.idempotency_keys SET " + changes)

    async def test_trade_finished_after_400_days_credits_nothing(self) -> None:
        self.top_up()
        await self.notify_alipay("WAIT_BUYER_PAY")
        self.assertEqual(self.fetch("SELECT balance FROM accounts"), 0)
        await self.notify_alipay("TRADE_SUCCESS")
        with Session(self.names["engine"]) as db, db.begin():  # a receiver with a short TTL took this payment
            self.assertTrue(payonce.once_sync(db, "shop:webhook:alipay", "T2", ttl=86400))
            self.names["credit_top_up"](db, "b", "T2")
        self.pass_days(400)
        self.assertEqual(await self.names["guard"].purge(), 1)
        forged = {"trade_status": "TRADE_FINISHED", "trade_no": "T2", "out_trade_no": "b"}
        self.assertEqual((await self.send("/webhooks/alipay", forged, **{"x-signature": "forged"})).status_code, 401)
        with self.assertNoLogs(level="ERROR"):
            await self.notify_alipay("TRADE_FINISHED")
            await self.notify_alipay("TRADE_FINISHED", "b", "T2")
        with self.assertLogs(level="ERROR") as logs:
            await self.notify_alipay("TRADE_SUCCESS", "a", "T3")
        self.assertIn("T3 paid for nothing", logs.output[0])
        self.assertEqual(self.fetch("SELECT balance FROM accounts"), 75)

    async def test_two_stripe_events_report_one_payment(self) -> None:
        self.top_up()
        event = {"type": "payment_intent.succeeded", "data": {"object": {"id": "pi_1", "metadata": {"order": "a"}}}}
        self.assertEqual((await self.send("/webhooks/stripe", event, **{"x-signature": "forged"})).status_code, 401)
        await self.notify("stripe", {**event, "type": "payment_intent.created"})
        self.assertEqual(self.fetch("SELECT balance FROM accounts"), 0)
        await asyncio.gather(*(self.notify("stripe", {**event, "id": name}) for name in ("evt_1", "evt_2")))
        self.pass_days(31)
        self.assertEqual(await self.names["guard"].purge(), 0)
        self.assertEqual(self.fetch("SELECT count(*) FROM guard.idempotency_keys"), 1)
        self.assertEqual(self.fetch("SELECT balance FROM accounts"), 5)


class LaterWorkTest(AppTest):
    async def test_background_task_finds_the_rows_of_its_handler(self) -> None:
        def get_db() -> Iterator[Session]:
            with Session(engine) as db, db.begin():
                yield db

        def order(claim: payonce.Claim, tasks: BackgroundTasks, db: Session = Depends(get_db)) -> None:
            db.execute(text("INSERT INTO writes (key) VALUES (:key)"), {"key": claim.key})
            tasks.add_task(lambda: found.append(count_writes(claim.key)))

        engine = create_engine(with_driver("psycopg"))
        self.addCleanup(engine.dispose)
        for transaction in (False, Depends(get_db)):
            found: list[int] = []
            self.start()
            self.route(transaction=transaction)(order)
            await asyncio.gather(*(self.post(f"{self.key}-{number}") for number in range(20)))
            self.assertEqual(found, [1] * 20)
