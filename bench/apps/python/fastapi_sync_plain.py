"""FastAPI with a synchronous SQLAlchemy session on psycopg: the routes without payonce."""

import json
import os
from collections.abc import Callable, Iterator
from typing import Any, cast

import textbook
from fastapi import Depends, FastAPI
from fastapi_shared import Order, read_user
from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session

app = FastAPI()
engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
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


def run_once(db: Session, key: textbook.Key, work: Callable[[], dict[str, int]]) -> dict[str, int]:
    """The textbook guard. Whatever the work leaves uncommitted commits with its response.

    It returns a dict, as the other routes do, so that FastAPI validates every route's result in a worker thread.
    """
    if stored := db.execute(textbook.FIND, key).first():
        return cast(dict[str, int], textbook.replay(stored, key))  # FastAPI sends a Response as it is.
    if not db.execute(textbook.CLAIM, key).first():
        raise textbook.conflict()
    db.commit()
    try:
        response = work()
    except Exception:
        db.rollback()
        db.execute(textbook.RELEASE, key)
        db.commit()
        raise
    db.execute(textbook.STORE, {"key": key["key"], "status": 201, "body": json.dumps(response)})
    db.commit()
    return response


@app.post("/transaction-textbook", status_code=201)
def create_with_transaction_textbook(
    body: dict[str, Any], key: textbook.Key = Depends(textbook.read_key), db: Session = Depends(get_db)
) -> dict[str, int]:
    return run_once(db, key, lambda: insert_order(db, body))


@app.post("/separate-textbook", status_code=201)
def create_with_separate_textbook(
    body: dict[str, Any], key: textbook.Key = Depends(textbook.read_key), db: Session = Depends(get_db)
) -> dict[str, int]:
    return run_once(db, key, lambda: create_unguarded(body, db))
