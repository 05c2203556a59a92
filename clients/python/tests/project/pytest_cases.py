"""Tests for pytest-django, with the README's conftest.py."""

from typing import Any

import pytest
from payonce.testing import reset
from shop.models import Order
from shop.views import guard


def test_reset_needs_a_test_database() -> None:
    with pytest.raises(RuntimeError, match="Database access not allowed"):
        reset(guard)


def test_without_a_key(admin_client: Any) -> None:
    assert [admin_client.post("/rest").status_code for _ in range(2)] == [201, 201]
    assert Order.objects.count() == 2


@pytest.mark.parametrize("path", ["/rest", "/constant/alone", "/constant/durable"] * 2)
def test_retry(real_guard: None, admin_client: Any, path: str) -> None:
    responses = [admin_client.post(path, headers={"Idempotency-Key": "1"}) for _ in range(2)]
    assert [(response.status_code, "Idempotency-Replayed" in response) for response in responses] == [(201, False), (201, True)]
    assert Order.objects.count() == 1
