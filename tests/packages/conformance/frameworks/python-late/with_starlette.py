"""The app in FastAPI and in plain Starlette."""

import os
from typing import Any

import payonce
import psycopg
from fastapi import FastAPI
from shop import INSERT, ROUTES, URL, charge
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import JSONResponse, RedirectResponse, Response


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


def sell(order: dict[str, Any], request: Request, claim: payonce.Claim) -> Any:
    charge(order["order_id"], claim)
    request.state.db.execute(INSERT, [order["order_id"]])
    return RedirectResponse("/thanks", order["redirect"]) if "redirect" in order else order


async def sell_in_starlette(request: Request, claim: payonce.Claim) -> Response:
    result = await run_in_threadpool(sell, await request.json(), request, claim)
    return result if isinstance(result, Response) else JSONResponse(result, 201)


app = FastAPI() if os.environ["FRAMEWORK"] == "fastapi" else Starlette()
guard = payonce.Guard(URL, claim_timeout=float(os.environ["CLAIM_TIMEOUT"]))
guard.attach(app)
app.add_middleware(BaseHTTPMiddleware, dispatch=commit_request)
for name, recovers in ROUTES.items():
    route = guard.route(scope="shop", recovers=recovers)
    if isinstance(app, FastAPI):
        app.post("/" + name, status_code=201)(route(sell))
    else:
        app.router.add_route("/" + name, route(sell_in_starlette), methods=["POST"])
