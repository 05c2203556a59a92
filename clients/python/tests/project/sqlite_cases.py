"""Simulates an application's existing test suite, which runs on SQLite and sends no idempotency keys."""

from unittest.mock import patch

from django.contrib.auth.models import User
from django.test import RequestFactory, SimpleTestCase, TestCase
from payonce.testing import stand_in
from shop.models import Order
from shop.views import create_order


class ExistingTest(TestCase):
    def test_orders(self) -> None:
        self.client.force_login(User.objects.create())
        paths = ("/plain", "/rest", "/orders", "/constant/durable", "/constant/lock?status=402")
        self.assertEqual([self.client.post(path).status_code for path in paths], [201, 201, 201, 201, 402])
        self.assertEqual(Order.objects.count(), 4)

    @stand_in(False)
    def test_real_guard_names_the_database(self) -> None:
        for path in ("/constant/lock", "/constant/alone"):
            with self.assertLogs("payonce") as logs, patch("payonce.django._database.connect_with") as connect:
                self.assertEqual(self.client.post(path, headers={"Idempotency-Key": "1"}).status_code, 500)
            self.assertIn("the database is sqlite", logs.output[-1])
            connect.assert_not_called()


class UnitTest(SimpleTestCase):
    def test_view_without_a_database(self) -> None:
        request = RequestFactory().post("/")
        request.user = User()
        with patch("shop.views.Order") as order:
            order.objects.create.return_value.pk = 7
            self.assertEqual(create_order(request).content, b'{"id": 7}')
