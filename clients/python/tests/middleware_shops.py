"""Shops whose middleware commits each order.

Usage: middleware_shops.py URL SHOP MOMENT sends one request, and kills the process before or after the order's commit.
"""

import asyncio
import os
import re
import signal
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import payonce
from fastapi import Depends, FastAPI, Request
from fastapi.responses import JSONResponse
from sqlalchemy import create_engine, event, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session
from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.routing import Route

# install-needs.sh puts the middleware into this folder.
sys.path.append(str(Path(sys.prefix, "extra")))
INSERT = text("INSERT INTO orders VALUES (gen_random_uuid()) RETURNING id")
SHOPS = ("printed", "printed-defaults", "fastapi-sqlalchemy", "fastapi-async-sqlalchemy", "starlette")


def read_recipe(page: str, mark: str) -> str:
    source = (Path(__file__).parent.parent / "docs" / page).read_text("utf-8")
    return next(block for block in re.findall(r"```\w+\n(.*?)```", source, re.DOTALL) if mark in block)


def build_shop(name: str, url: str) -> tuple[Any, payonce.Guard, Any]:
    """Returns an app with POST /reservations, its guard and its engine."""
    if name == "fastapi-async-sqlalchemy":
        engine = create_async_engine(re.sub(r"^\w+", "postgresql+asyncpg", url).replace("sslmode=", "ssl="))
    else:
        engine = create_engine(re.sub(r"^\w+", "postgresql+psycopg2", url))
    app, guard = FastAPI(), payonce.Guard(url, claim_timeout=120)
    route = guard.route(scope="shop")
    if name.startswith("printed"):
        source = read_recipe("fastapi.md", "def commit_session")
        if name == "printed-defaults":
            source = re.sub(r", transaction=.*", ")", source)
        names = {"app": app, "guard": guard, "engine": engine, "current_caller": lambda: "shop"}
        exec(source, {**names, "payonce": payonce, "Depends": Depends, "Session": Session, "text": text})
    elif name == "fastapi-sqlalchemy":
        from fastapi_sqlalchemy import DBSessionMiddleware, db

        app.add_middleware(DBSessionMiddleware, custom_engine=engine, commit_on_exit=True)
        app.post("/reservations", status_code=201)(route(lambda: db.session.scalar(INSERT)))
    elif name == "fastapi-async-sqlalchemy":
        from fastapi_async_sqlalchemy.middleware import create_middleware_and_session_proxy

        middleware, proxy = create_middleware_and_session_proxy()
        app.add_middleware(middleware, custom_engine=engine, commit_on_exit=True)

        @app.post("/reservations", status_code=201)
        @route
        async def reserve() -> Any:
            return await proxy.session.scalar(INSERT)
    else:
        app = build_starlette(engine, route)
    guard.attach(app)
    return app, guard, engine


def build_starlette(engine: Any, route: Any) -> Starlette:
    def commit_before_sending(app: Any) -> Any:
        async def serve(scope: Any, receive: Any, send: Any) -> None:
            async def commit(message: Any) -> None:
                if message["type"] == "http.response.start":
                    db.commit()
                await send(message)

            with Session(engine) as db:
                await app({**scope, "state": {"db": db}}, receive, commit)

        return serve

    async def reserve(request: Request) -> JSONResponse:
        return JSONResponse(request.state.db.scalar(INSERT), 201)

    routes = [Route("/reservations", route(reserve), methods=["POST"])]
    return Starlette(routes=routes, middleware=[Middleware(commit_before_sending)])


async def send_order(app: Any, send: Callable[[Any], Any], has_left: asyncio.Event) -> None:
    """Sends the request that the tests retry. The client disconnects when has_left is set."""
    unread = [{"type": "http.request", "body": b"{}"}]

    async def receive() -> Any:
        return unread.pop() if unread else await has_left.wait() and {"type": "http.disconnect"}

    request = {"method": "POST", "path": "/reservations", "query_string": b"", "headers": [(b"idempotency-key", b"1")]}
    await app({"type": "http", **request}, receive, send)


if __name__ == "__main__":
    url, name, moment = sys.argv[1:]
    shop = build_shop(name, url)[0]
    event.listen(Session, moment, lambda session: os.kill(os.getpid(), signal.SIGKILL), insert=True)
    asyncio.run(send_order(shop, print, asyncio.Event()))
