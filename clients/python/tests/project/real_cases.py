"""Tests the real guard under Django's test runner. The tests share their keys, so a key left behind by one test makes another fail."""

from typing import Any
from urllib.request import Request, urlopen

from django.contrib.auth.models import User
from django.test import AsyncClient, Client, LiveServerTestCase, TestCase, TransactionTestCase
from drf_spectacular.generators import SchemaGenerator
from drf_spectacular.validation import validate_schema
from payonce.testing import reset
from shop.models import Order
from shop.views import guard

KEY = {"Idempotency-Key": "key-1"}


class Retries:
    def setUp(self) -> None:
        reset(guard)
        self.client.force_login(User.objects.create(pk=1))

    def test_first(self) -> None:
        for count, path in enumerate(("/plain", "/rest", "/orders", "/documented/durable", "/constant/alone"), 1):
            responses = [self.client.post(path, headers={"Idempotency-Key": path}) for _ in range(2)]
            self.assertEqual([(r.status_code, "Idempotency-Replayed" in r) for r in responses], [(201, False), (201, True)], path)
            self.assertEqual(Order.objects.count(), count)

    test_second = test_first


class RollbackTest(Retries, TestCase):
    pass


class CommitTest(Retries, TransactionTestCase):
    pass


class ClientsTest(LiveServerTestCase):
    """With each kind of test client, the guard must close its connections. An open one would block the runner's DROP DATABASE."""

    host = "127.0.0.1"

    def setUp(self) -> None:
        reset(guard)

    def tearDown(self) -> None:
        self.assertFalse(guard._database._pools)

    async def test_async_client(self) -> None:
        self.assertEqual((await AsyncClient().post("/constant/alone", headers=KEY)).status_code, 201)

    def test_live_server(self) -> None:
        with urlopen(Request(self.live_server_url + "/constant/alone", b"", KEY)) as response:
            self.assertEqual(response.status, 201)

    def test_other_server_name(self) -> None:
        self.assertEqual(Client(SERVER_NAME="shop.test").post("/constant/alone", headers=KEY).status_code, 201)


class SettingsTest(TestCase):
    def test_cors(self) -> None:
        origin = {"Origin": "https://shop.example"}
        preflight = self.client.options("/constant/lock", headers={**origin, "Access-Control-Request-Method": "POST"})
        self.assertIn("Idempotency-Key", preflight["Access-Control-Allow-Headers"])
        for headers in (origin, origin | KEY, origin | KEY):
            response = self.client.post("/constant/lock", headers=headers)
            self.assertEqual(response["Access-Control-Expose-Headers"], "Idempotency-Replayed, Retry-After")

    def test_openapi(self) -> None:
        def list_headers(path: str, method: str) -> Any:
            return [(given["name"], given["required"]) for given in document["paths"][path][method].get("parameters", ())]

        document = SchemaGenerator().get_schema(public=True)
        validate_schema(document)
        for path, is_required in (("/rest", True), ("/orders", True), ("/reserve", False)):
            self.assertEqual(list_headers(path, "post"), [("Idempotency-Key", is_required)])
            responses = document["paths"][path]["post"]["responses"]
            self.assertIn("Idempotency-Replayed", responses[min(responses)]["headers"])
            self.assertIn("Retry-After", responses["409"]["headers"])
            for status in ("400", "409", "422"):
                self.assertIn("application/problem+json", responses[status]["content"])
        self.assertEqual(list_headers("/orders", "get") + list_headers("/reserve", "get"), [])
        self.assertRegex(responses["409"]["description"], "(?s)^Sold out.*key_in_progress")
        self.assertIn("application/json", responses["409"]["content"])
        self.assertIn("IdempotencyProblem", document["components"]["schemas"])
