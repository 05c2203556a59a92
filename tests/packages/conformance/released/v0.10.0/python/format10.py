"""Uses what 0.10.0 added: storing after middleware's commit, and several hosts. Do not adapt it to later versions."""

import os
from collections.abc import Awaitable, Callable

import payonce
from fastapi import Depends, FastAPI, Request, Response
from fastapi.concurrency import run_in_threadpool
from sqlalchemy import create_engine, make_url, text
from sqlalchemy.orm import Session

engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))
app = FastAPI()
guard = payonce.Guard(os.environ["FAILOVER_URL"], claim_timeout=30)
guard.attach(app)


@app.middleware("http")
async def commit_session(request: Request, call_next: Callable[[Request], Awaitable[Response]]) -> Response:
    with Session(engine) as request.state.db:
        response = await call_next(request)
        if response.status_code < 400:
            await run_in_threadpool(request.state.db.commit)
        return response


@app.post("/orders", status_code=201)
@guard.route(scope=Depends(lambda: "shop"))
def create_order(request: Request) -> None:
    request.state.db.execute(text("INSERT INTO orders VALUES (:id)"), {"id": request.headers["X-Order"]})
