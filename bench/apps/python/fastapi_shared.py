"""What the two FastAPI apps share."""

import os

import payonce
from fastapi import FastAPI, Header
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column
from starlette.types import Receive, Scope, Send

# Each idempotency middleware gets its own app, so that it does not slow down the routes that it is compared with.
plain, guarded, peer = FastAPI(), FastAPI(), FastAPI()
apps = dict.fromkeys(["/unguarded", "/unguarded-read", "/transaction-floor", "/separate-floor"], plain)
apps["/peer"] = peer
guard = payonce.Guard(os.environ["DATABASE_URL"])
guard.attach(guarded)


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    order_id: Mapped[str]


def read_user(authorization: str = Header()) -> str:
    return authorization


async def write_note(idempotency_key: str = Header()) -> dict[str, str]:
    return {"kind": "checkout", "order": idempotency_key}


async def dispatch(scope: Scope, receive: Receive, send: Send) -> None:
    await apps.get(scope.get("path", ""), guarded)(scope, receive, send)
