"""FastAPI with a synchronous SQLAlchemy session on psycopg: the routes without payonce."""

import os
from collections.abc import Callable, Iterator
from typing import Any

import textbook
from fastapi import Depends, FastAPI, Request, Response
from fastapi.responses import JSONResponse
from fastapi_shared import Order, read_user
from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session

CLAIM = "INSERT INTO floor_keys (key) VALUES (%s)"
STORE = "UPDATE floor_keys SET body = %s WHERE key = %s"

app = FastAPI()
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


@app.post("/unguarded", status_code=201, dependencies=[Depends(read_user)])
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


@app.post("/transaction-floor", status_code=201, dependencies=[Depends(read_user)])
def create_with_transaction_floor(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    execute_on_driver(db, CLAIM, body["order_id"], commits=True)
    response = insert_order(db, body)
    execute_on_driver(db, STORE, str(response).encode(), body["order_id"], commits=False)
    db.commit()
    return response


@app.post("/separate-floor", status_code=201, dependencies=[Depends(read_user)])
def create_with_separate_floor(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    execute_on_driver(db, CLAIM, body["order_id"], commits=True)
    response = create_unguarded(body, db)
    execute_on_driver(db, STORE, str(response).encode(), body["order_id"], commits=True)
    return response


def run_once(db: Session, key: textbook.Key, work: Callable[[], dict[str, int]]) -> Response:
    """The textbook guard. Whatever the work leaves uncommitted commits with its response."""
    if stored := db.execute(textbook.FIND, key).first():
        return textbook.replay(stored, key)
    if not db.execute(textbook.CLAIM, key).first():
        raise textbook.conflict()
    db.commit()
    try:
        response = JSONResponse(work(), status_code=201)
    except Exception:
        db.rollback()
        db.execute(textbook.RELEASE, key)
        db.commit()
        raise
    db.execute(textbook.STORE, textbook.describe(response, key))
    db.commit()
    return response


@app.post("/transaction-textbook")
def create_with_transaction_textbook(
    body: dict[str, Any], key: textbook.Key = Depends(textbook.read_key), db: Session = Depends(get_db)
) -> Response:
    return run_once(db, key, lambda: insert_order(db, body))


@app.post("/separate-textbook")
def create_with_separate_textbook(
    body: dict[str, Any], key: textbook.Key = Depends(textbook.read_key), db: Session = Depends(get_db)
) -> Response:
    return run_once(db, key, lambda: create_unguarded(body, db))


@app.get("/unguarded-read")
def find_order(db: Session = Depends(get_db)) -> bool:
    return db.get(Order, 1) is not None
