"""What the two FastAPI apps share."""

from fastapi import Header
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column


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
