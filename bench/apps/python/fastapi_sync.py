"""FastAPI with a synchronous SQLAlchemy session on psycopg: the routes that payonce guards."""

import os
from typing import Any

from fastapi import Depends, FastAPI
from fastapi_shared import read_user, write_note
from fastapi_sync_plain import create_unguarded, get_db, insert_order
from payonce import Claim, Guard
from sqlalchemy.orm import Session

app = FastAPI()
guard = Guard(os.environ["DATABASE_URL"])
guard.attach(app)


@app.post("/transaction", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db))
def create_in_transaction(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    return insert_order(db, body)


@app.post("/checkout", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db), note=Depends(write_note), recovers=True)
def check_out(body: dict[str, Any], claim: Claim, db: Session = Depends(get_db)) -> dict[str, int]:
    claim.reference("charge")
    return insert_order(db, body)


@app.post("/separate", status_code=201)
@guard.route(scope=Depends(read_user))
def create_separately(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    return create_unguarded(body, db)
