"""Usage: renamed_app.py MODULE_PREFIX MEMBER SCENARIO. Renames a library's member, and then pays through the guard.

It prints "charged" for each provider call, and "paid once" if the payment has committed and is replayed.
"""

import asyncio
import logging
import os
import re
import sys
import uuid
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any

PREFIX, MEMBER, SCENARIO = sys.argv[1:]
URL, KEY = os.environ["DATABASE_URL"], str(uuid.uuid4())
load_code = SourceFileLoader.get_code


def load_renamed_code(loader: SourceFileLoader, name: str) -> Any:
    if name.startswith(PREFIX):
        pattern = rf"\b{MEMBER}\b(?![.\w]* import)"  # a module of the same name keeps it
        source, count = re.subn(pattern, MEMBER + "_renamed", Path(loader.path).read_text("utf-8"))
        if count:
            print("renamed")
            return compile(source, loader.path, "exec")
    return load_code(loader, name)


def charge() -> None:
    print("charged")


def run_job(guard: Any, transaction: Any) -> Any:
    async def pay(claim: Any) -> None:
        charge()
        await claim.tx.execute("SELECT 1")

    return guard.run("shop", KEY, None, pay, transaction=transaction)


async def use_asyncpg() -> list[bool]:
    import asyncpg
    import payonce

    @asynccontextmanager
    async def begin() -> AsyncIterator[Any]:
        async with pool.acquire() as connection, connection.transaction():
            yield connection

    async with asyncpg.create_pool(URL, min_size=1) as pool:
        own_url = re.sub(r"^\w+", "postgresql+asyncpg", URL)
        guard = payonce.Guard(pool if SCENARIO == "asyncpg-supplied" else own_url, claim_timeout=120)
        return [(await run_job(guard, begin if SCENARIO == "asyncpg-pool" else True)).replayed for _ in range(2)]


def use_fastapi() -> list[bool]:
    import payonce
    from fastapi import BackgroundTasks, Depends, FastAPI
    from fastapi.testclient import TestClient
    from sqlalchemy import create_engine, text
    from sqlalchemy.orm import Session

    def get_db() -> Iterator[Session]:
        with Session(engine.execution_options(schema_translate_map={None: "public"})) as db:
            yield db

    app, engine = FastAPI(), create_engine(re.sub(r"^\w+", "postgresql+psycopg2", URL))
    if SCENARIO == "fastapi-pool":
        from psycopg_pool import ConnectionPool

        engine = create_engine("postgresql+psycopg://", creator=ConnectionPool(URL, open=True).getconn)
    guard = payonce.Guard(engine, claim_timeout=120)
    guard.attach(app)

    @app.post("/")
    @guard.route(scope=("acme", "shop"), transaction=Depends(get_db))
    def pay(tasks: BackgroundTasks, db: Session = Depends(get_db)) -> None:
        charge()
        db.execute(text("SELECT 1"))
        tasks.add_task(int)

    responses = [TestClient(app).post("/", headers={"Idempotency-Key": KEY}) for _ in range(2)]
    return ["Idempotency-Replayed" in response.raise_for_status().headers for response in responses]


def use_django() -> list[bool]:
    import django
    from django.conf import settings
    from psycopg.conninfo import conninfo_to_dict

    options = conninfo_to_dict(URL)
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
    settings.configure(
        DATABASES={"default": database}, MIDDLEWARE=["payonce.django.Middleware"], ROOT_URLCONF=__name__,
        INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"], ALLOWED_HOSTS=["testserver"],
    )
    django.setup()
    from django.db import connection
    from django.http import HttpResponse
    from django.test import AsyncClient
    from django.urls import path
    from payonce.django import Guard

    def pay(request: Any) -> HttpResponse:
        charge()
        connection.cursor().execute("SELECT 1")
        return HttpResponse()

    route = Guard(claim_timeout=120).route(scope="shop", transaction=True)
    if SCENARIO == "django-ninja":
        from ninja import NinjaAPI
        from ninja.decorators import decorate_view

        (api := NinjaAPI()).post("/")(decorate_view(route)(pay))
        view = api.urls
    elif SCENARIO == "django-rest":
        from rest_framework.decorators import api_view

        view = api_view(["POST"])(route(pay))
    else:
        view = route(pay)
    globals()["urlpatterns"] = [path("", view)]
    responses = [asyncio.run(AsyncClient().post("/", headers={"Idempotency-Key": KEY})) for _ in range(2)]
    return [response.status_code == 200 and "Idempotency-Replayed" in response for response in responses]


SourceFileLoader.get_code = load_renamed_code
sys.path.append(str(Path(sys.prefix, "extra")))
logging.basicConfig()
scenarios = {"asyncpg": lambda: asyncio.run(use_asyncpg()), "fastapi": use_fastapi, "django": use_django}
if scenarios[SCENARIO.partition("-")[0]]() == [False, True]:
    print("paid once")
