"""FastAPI with a synchronous SQLAlchemy session on psycopg."""

import os
from collections.abc import Iterator
from typing import Any

from fastapi import Depends, Request
from fastapi_shared import Order, dispatch, guard, guarded, plain, read_user, write_note
from payonce import Claim
from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session

CLAIM = "INSERT INTO floor_keys (key) VALUES (%s)"
STORE = "UPDATE floor_keys SET body = %s WHERE key = %s"

app = dispatch
url = make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg")
# A read ends with a rollback, which makes psycopg deallocate its statements. So mixed traffic has its own engine.
engines = {b"": create_engine(url), b"mixed": create_engine(url)}


def get_db(request: Request) -> Iterator[Session]:
    with Session(engines[request.scope["query_string"]]) as db:
        yield db


def insert_order(db: Session, body: dict[str, Any]) -> dict[str, int]:
    order = Order(order_id=body["order_id"])
    db.add(order)
    db.flush()
    return {"id": order.id}


@plain.post("/unguarded", status_code=201, dependencies=[Depends(read_user)])
def create_unguarded(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    response = insert_order(db, body)
    db.commit()
    return response


def execute_on_driver(db: Session, statement: str, *values: object, commits: bool) -> None:
    driver: Any = db.connection().connection.driver_connection
    if commits:
        driver.autocommit = True
    driver.execute(statement, values, prepare=True)
    if commits:
        driver.autocommit = False


@plain.post("/transaction-floor", status_code=201, dependencies=[Depends(read_user)])
def create_with_transaction_floor(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    execute_on_driver(db, CLAIM, body["order_id"], commits=True)
    response = insert_order(db, body)
    execute_on_driver(db, STORE, str(response).encode(), body["order_id"], commits=False)
    db.commit()
    return response


@plain.post("/separate-floor", status_code=201, dependencies=[Depends(read_user)])
def create_with_separate_floor(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    execute_on_driver(db, CLAIM, body["order_id"], commits=True)
    response = create_unguarded(body, db)
    execute_on_driver(db, STORE, str(response).encode(), body["order_id"], commits=True)
    return response


@guarded.post("/transaction", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db))
def create_in_transaction(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    return insert_order(db, body)


@guarded.post("/checkout", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db), note=Depends(write_note), recovers=True)
def check_out(body: dict[str, Any], claim: Claim, db: Session = Depends(get_db)) -> dict[str, int]:
    claim.reference("charge")
    return insert_order(db, body)


@plain.get("/unguarded-read")
@guarded.get("/transaction-read")
def find_order(db: Session = Depends(get_db)) -> bool:
    return db.get(Order, 1) is not None


@guarded.post("/separate", status_code=201)
@guard.route(scope=Depends(read_user))
def create_separately(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    return create_unguarded(body, db)
