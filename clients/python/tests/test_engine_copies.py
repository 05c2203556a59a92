"""The guard connects wherever its engine or URL does, and its errors show no password."""

import asyncio
import io
import os
import random
import socket
import traceback
from contextlib import redirect_stderr
from importlib.util import find_spec
from typing import Any
from unittest.mock import patch

import payonce
import psycopg
import psycopg2
from payonce.__main__ import main
from payonce._postgres import engine as engines
from payonce._postgres.urls import split_hosts, write_url
from psycopg.conninfo import conninfo_to_dict
from sqlalchemy import create_engine
from sqlalchemy.engine import URL as SqlAlchemyUrl
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import create_async_engine
from support import URL, AppTest, with_driver


async def handle(claim: payonce.Claim) -> None: ...


class CopyTest(AppTest):
    async def run_jobs(self, database: Any) -> None:
        self.start(database)
        await self.guard.check()
        for _ in range(2):
            first = await self.guard.run("shop", self.key, None, handle)
            second = await asyncio.to_thread(self.guard.run_sync, "shop", self.key + "x", None, lambda claim: None)
        self.assertEqual([first.replayed, second.replayed], [True, True])

    async def test_socket_that_serves_one_connection(self) -> None:
        """The copy gets a socket that no longer exists."""
        cases = [
            create_engine("postgresql+psycopg2://", creator=lambda: psycopg2.connect(URL)),
            create_engine("postgresql+psycopg://", creator=lambda: psycopg.connect(URL)),
            create_async_engine(with_driver("psycopg")),
        ]
        with patch.object(engines, "read_parameters", return_value={"host": os.path.dirname(__file__)}):
            for engine in cases:
                await self.run_jobs(engine)
                job = self.guard.run("shop", self.key + "y", None, handle, transaction=True)
                if engine.dialect.is_async:
                    await job
                else:  # the function must not get a blocking connection as claim.tx
                    self.guard._database.claim_timeout = 0.3
                    with self.assertRaises(payonce.UnavailableError):
                        await job

    async def test_option_of_libpq_that_asyncpg_lacks(self) -> None:
        engine = create_engine(with_driver("psycopg2"), connect_args={"keepalives": 1})
        with patch("payonce._postgres.connect.find_spec", lambda name: name == "asyncpg" and find_spec(name)):
            await self.run_jobs(engine)

    async def test_url_object_with_a_space(self) -> None:
        for driver in ("psycopg", "asyncpg"):
            await self.run_jobs(make_url(with_driver(driver)).update_query_dict({"options": "-c search_path=public"}))


class UrlTest(AppTest):
    def test_libpq_reads_the_fields_of_a_url_object(self) -> None:
        chance = random.Random(1)
        for _ in range(300):
            user, options, password = ("".join(chance.choices("ab +%@/:?#&=,é", k=6)) for _ in range(3))
            url = SqlAlchemyUrl.create("postgresql", "shop", password, "db", 1, "my shop", {"options": options})
            read = conninfo_to_dict(write_url(url.update_query_dict({"application_name": user})))
            self.assertEqual(
                [read[name] for name in ("password", "dbname", "options", "application_name")],
                [password, "my shop", options, user],
            )

    def test_each_host_gets_a_url(self) -> None:
        repeated = write_url(make_url("postgresql://u:p@/shop?host=a:1&host=b&sslmode=require"))
        for url, hosts in {
            "postgresql://u:p@a:1,[::1]:2/shop?sslmode=require": ["a:1", "::1:2"],
            "postgresql://u:p@/shop?host=a%2C%2Ftmp&port=1&sslmode=require": ["a:1", "/tmp:1"],
            repeated: ["a:1", "b:5432"],
            "postgresql://u:p@a/shop": [], "postgresql://a,b/shop?hostaddr=1,2": [], "host=a,b": [],
            "postgresql://a,b/shop?load_balance_hosts=random": [], "postgresql://u:p,q@a/shop": [],
        }.items():
            parts = [conninfo_to_dict(own) for own in split_hosts(url)]
            self.assertEqual([f"{part.pop('host')}:{part.pop('port')}" for part in parts], hosts)
            rest = {"user": "u", "password": "p", "dbname": "shop", "sslmode": "require"}
            self.assertEqual(parts, [rest] * len(hosts))

    async def test_no_error_shows_a_password(self) -> None:
        forms = [
            "postgresql+psycopg://shop:{}@db.invalid/shop", "postgresql+asyncpg://shop:{}@db.invalid/shop",
            "postgres//shop:{}@db.invalid/shop", "postgresql://shop:{}@[db.invalid/shop",
            "postgresql+asyncpg://shop:{}@[db.invalid/shop", "postgresql://shop:{}@a.invalid,b.invalid/shop",
            "postgresql://db.invalid/shop?password={}", "host=db.invalid password={}",
        ]
        separators = ["", "@", "/", "?", "#", " ", "%", "%zz", ":", "[", "]", "'", '"', "\\", "\n", "é"]
        chance = random.Random(2)
        with patch("socket.getaddrinfo", side_effect=socket.gaierror("no such name")):  # nothing leaves the machine
            for form in forms:
                for separator in separators:
                    password = f"Kqv{separator}Wxj{chance.choice(separators)}Zrb"
                    with self.assertRaises(Exception) as caught:
                        await payonce.Guard(form.format(password), claim_timeout=120).check()
                    self.assertNotRegex("".join(traceback.format_exception(caught.exception)), "(?i)kqv|wxj|zrb")

    def test_command_shows_no_password(self) -> None:
        for arguments in (["--database-url", "postgres//shop:secret@db"], ["postgres://shop:secret@db"]):
            with (
                patch("sys.argv", ["payonce", "check", *arguments]), redirect_stderr(io.StringIO()) as output,
                self.assertRaises(SystemExit) as caught,
            ):
                main()
            self.assertIn("shop:***@db", f"{output.getvalue()} {caught.exception}")
