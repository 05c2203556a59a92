"""FastAPI with an asynchronous SQLAlchemy session on asyncpg: the routes that payonce guards."""

import os
from typing import Any

from fastapi import Depends, FastAPI
from fastapi_async_plain import create_unguarded, get_db, insert_order
from fastapi_shared import read_user, write_note
from payonce import Claim, Guard
from sqlalchemy.ext.asyncio import AsyncSession

app = FastAPI()
guard = Guard(os.environ["DATABASE_URL"])
guard.attach(app)


@app.post("/transaction", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db))
async def create_in_transaction(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    return await insert_order(db, body)


@app.post("/checkout", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db), note=Depends(write_note), recovers=True)
async def check_out(body: dict[str, Any], claim: Claim, db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    claim.reference("charge")
    return await insert_order(db, body)


@app.post("/separate", status_code=201)
@guard.route(scope=Depends(read_user))
async def create_separately(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    return await create_unguarded(body, db)
