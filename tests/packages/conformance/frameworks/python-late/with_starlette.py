"""The app in FastAPI and in plain Starlette."""

import os
from collections.abc import Awaitable, Callable
from functools import wraps
from typing import Any

import payonce
import psycopg
from fastapi import Depends, FastAPI
from shop import INSERT, JOINED, ROUTES, URL, charge, read_rejection
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import JSONResponse, RedirectResponse, Response

Endpoint = Callable[[Request], Awaitable[Response]]


async def commit_request(request: Request, call_next: RequestResponseEndpoint) -> Response:
    db = request.state.db = await run_in_threadpool(psycopg.connect, URL)
    try:
        response = await call_next(request)
        if response.status_code < 400:
            await run_in_threadpool(db.commit)
        return response
    except psycopg.Error:
        if (failure := request.headers["on-failure"]) == "raise":
            raise
        return Response(status_code=int(failure))
    finally:
        db.close()


async def limit(request: Request) -> None:
    if status := read_rejection(request.headers, "limit"):
        raise HTTPException(status)


def add_limit(endpoint: Endpoint) -> Endpoint:
    @wraps(endpoint)
    async def check(request: Request) -> Response:
        await limit(request)
        return await endpoint(request)

    return check


def sell(order: dict[str, Any], request: Request, claim: payonce.Claim) -> Any:
    if status := read_rejection(request.headers, "release"):
        claim.release()
        raise HTTPException(status)
    charge(order["order_id"], claim)
    (claim.tx if request.url.path == "/" + JOINED else request.state.db).execute(INSERT, [order["order_id"]])
    if status := read_rejection(request.headers, "throw"):
        raise HTTPException(status)
    if status := read_rejection(request.headers, "respond"):
        return Response(status_code=status)
    return RedirectResponse("/thanks", order["redirect"]) if "redirect" in order else order


async def sell_in_starlette(request: Request, claim: payonce.Claim) -> Response:
    result = await run_in_threadpool(sell, await request.json(), request, claim)
    return result if isinstance(result, Response) else JSONResponse(result, 201)


app = FastAPI() if os.environ["FRAMEWORK"] == "fastapi" else Starlette()
guard = payonce.Guard(URL, claim_timeout=float(os.environ["CLAIM_TIMEOUT"]))
guard.attach(app)
app.add_middleware(BaseHTTPMiddleware, dispatch=commit_request)
for name, recovers in (ROUTES | {JOINED: True}).items():
    transaction = (lambda: psycopg.connect(URL)) if name == JOINED else False
    route = guard.route(scope="shop", recovers=recovers, transaction=transaction)
    if isinstance(app, FastAPI):
        app.post("/" + name, status_code=201, dependencies=[Depends(limit)])(route(sell))
    else:
        app.router.add_route("/" + name, add_limit(route(sell_in_starlette)), methods=["POST"])
