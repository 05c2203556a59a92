"""Tests that django-tenants' tenants do not get each other's responses, even if their users have the same name, ID and key."""

import uuid
from itertools import product
from typing import Any

from django.contrib.auth.models import User
from django.db import connection
from django.test import Client, SimpleTestCase, TestCase, override_settings
from django_tenants.utils import tenant_context
from payonce._core.scope import warn_about_tenants
from shop.models import Order
from tenants.models import Domain, Tenant


class TenantsTest(SimpleTestCase):
    databases = "__all__"

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.tenants, cls.clients = [Tenant.objects.create(schema_name=name) for name in ("acme", "globex")], []
        for tenant in cls.tenants:
            Domain.objects.create(tenant=tenant, domain=tenant.schema_name + ".test")
            cls.clients.append(Client(SERVER_NAME=tenant.schema_name + ".test"))
            with tenant_context(tenant):
                cls.clients[-1].force_login(User.objects.create(pk=1, username="admin"))

    def list_variants(self) -> Any:
        for limits_calls, atomic_requests, route in product((False, True), (False, True), ("lock", "durable", "recovers")):
            connection.settings_dict["ATOMIC_REQUESTS"], self.key = atomic_requests, str(uuid.uuid4())
            with override_settings(TENANT_LIMIT_SET_CALLS=limits_calls):
                yield route

    def post(self, number: int, path: str) -> tuple[int, bool, Any]:
        response = self.clients[number].post(path, headers={"Idempotency-Key": self.key})
        with connection.cursor() as cursor:  # outer middleware must still work in its tenant's schema
            self.assertEqual(cursor.execute("SELECT current_schema()").fetchone()[0], self.tenants[number].schema_name)
        return response.status_code, "Idempotency-Replayed" in response, response.json().get("tenant")

    def count_orders(self) -> list[int]:
        counts = []
        for tenant in self.tenants:
            with tenant_context(tenant):
                counts.append(Order.objects.all().delete()[0])
        return counts

    def test_no_scope_gives_another_tenants_response(self) -> None:
        first = self.tenants[0].pk
        warn_about_tenants.cache_clear()
        with self.assertLogs("payonce") as logs:
            for route in self.list_variants():
                for scope, status in product(("constant", "name"), (201, 402)):
                    self.key += "-next"
                    results = [self.post(number, f"/{scope}/{route}?status={status}") for number in (0, 1, 0)]
                    self.assertEqual(results, [(status, False, first), (422, False, None), (status, True, first)], (route, scope))
                    self.assertEqual(self.count_orders(), [status == 201, 0])
        self.assertEqual(sum("django-tenants" in line for line in logs.output), 1)
        self.assertIn("another database schema", logs.output[-1])

    def test_documented_scope_gives_each_its_order(self) -> None:
        for route in self.list_variants():
            results = [self.post(number, "/documented/" + route) for number in (0, 1, 0, 1)]
            self.assertEqual(results, [(201, is_replay, tenant.pk) for is_replay in (False, True) for tenant in self.tenants], route)
            self.assertEqual(self.count_orders(), [1, 1])


class UncommittedTenantsTest(TestCase):
    def test_no_route_gives_another_tenants_response(self) -> None:
        connection.set_schema_to_public()
        clients = []
        for tenant in [Tenant.objects.create(schema_name=name) for name in ("initech", "hooli")]:
            Domain.objects.create(tenant=tenant, domain=tenant.schema_name + ".test")
            clients.append(Client(SERVER_NAME=tenant.schema_name + ".test"))
        self.addCleanup(connection.set_schema_to_public)
        for route in ("lock", "durable", "recovers"):
            headers = {"Idempotency-Key": str(uuid.uuid4())}
            statuses = [clients[number].post("/constant/" + route, headers=headers).status_code for number in (0, 1, 0)]
            self.assertEqual(statuses, [201, 422, 201], route)
