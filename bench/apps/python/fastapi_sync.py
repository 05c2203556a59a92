"""FastAPI with a synchronous SQLAlchemy session on psycopg."""

import os
from collections.abc import Iterator
from typing import Any

from fastapi import Depends
from fastapi_shared import Order, apps, dispatch, guard, read_user
from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session

app = dispatch
engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))


def get_db() -> Iterator[Session]:
    with Session(engine) as db:
        yield db


def insert_order(db: Session, body: dict[str, Any]) -> dict[str, int]:
    order = Order(order_id=body["order_id"])
    db.add(order)
    db.flush()
    return {"id": order.id}


@apps["/unguarded"].post("/unguarded", status_code=201, dependencies=[Depends(read_user)])
def create_unguarded(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    response = insert_order(db, body)
    db.commit()
    return response


@apps["/floor"].post("/floor", status_code=201, dependencies=[Depends(read_user)])
def create_with_floor(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    response = insert_order(db, body)
    driver: Any = db.connection().connection.driver_connection
    driver.execute("SELECT body FROM floor_keys WHERE key = %s", [body["order_id"]], prepare=True).fetchall()
    driver.execute("INSERT INTO floor_keys VALUES (%s, %s)", [body["order_id"], str(response).encode()], prepare=True)
    db.commit()
    return response


@apps["/guarded"].post("/guarded", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db))
def create_guarded(body: dict[str, Any], db: Session = Depends(get_db)) -> dict[str, int]:
    return insert_order(db, body)
