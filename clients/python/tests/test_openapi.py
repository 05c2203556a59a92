"""FastAPI's OpenAPI document."""

import copy
from typing import Any

import payonce
from fastapi import APIRouter, FastAPI
from fastapi.openapi.models import OpenAPI
from fastapi.openapi.utils import get_openapi
from support import AppTest

PROBLEM = {"$ref": "#/components/schemas/IdempotencyProblem"}


def charge(order: dict, claim: payonce.Claim) -> None: ...


class OpenAPITest(AppTest):
    def describe(self, path: str, method: str = "post") -> Any:
        return self.app.openapi()["paths"][path][method]

    def test_header(self) -> None:
        router = APIRouter()
        for path, options in {"/": {}, "/optional": {"optional": True}, "/body": {"key": lambda request: "1"}}.items():
            router.post(path)(self.guard.route(scope="shop", **options)(charge))
        router.post("/login")(lambda: None)
        self.app.include_router(router, prefix="/v1")
        paths = self.app.openapi()["paths"].items()
        found = {path: [(p["in"], p["name"], p["required"]) for p in item["post"].get("parameters", ())] for path, item in paths}
        header = ("header", "Idempotency-Key")
        self.assertEqual(found, {"/v1/": [(*header, True)], "/v1/optional": [(*header, False)], "/v1/body": [], "/v1/login": []})
        self.assertEqual([sorted(item["post"]["responses"]) for _, item in paths], [["200", "400", "409", "422"]] * 3 + [["200"]])

    def test_responses_are_merged_with_the_applications(self) -> None:
        self.app.post("/{id:path}", status_code=201, responses={409: {"description": "Sold out"}})(self.guard.route(scope="shop")(charge))
        first = copy.deepcopy(self.app.openapi())
        self.assertEqual(self.app.openapi(), first)
        OpenAPI(**first)
        responses = self.describe("/{id}")["responses"]
        self.assertIn("HTTPValidationError", responses["422"]["content"]["application/json"]["schema"]["$ref"])
        self.assertRegex(responses["409"]["description"], "(?s)^Sold out.*key_in_progress.*outcome_unknown")
        for status in ("400", "409", "422"):
            self.assertEqual(responses[status]["content"]["application/problem+json"]["schema"], PROBLEM)
        self.assertIn("Idempotency-Replayed", responses["201"]["headers"])
        self.assertIn("Retry-After", responses["409"]["headers"])

    async def test_problem_has_the_described_fields(self) -> None:
        self.route()(lambda: None)
        await self.expect("400 idempotency_key_missing", key="")
        described = self.app.openapi()["components"]["schemas"]["IdempotencyProblem"]["required"]
        self.assertCountEqual(payonce.Response(400, {}, self.body).json(), described)

    async def test_replaced_generator_and_mounted_app(self) -> None:
        self.route()(charge)
        self.app.openapi = lambda: get_openapi(title="Shop", version="1", routes=self.app.routes)
        self.app.mount("/inner", inner := FastAPI())
        inner.post("/refunds")(self.guard.route(scope="shop")(charge))
        self.app.middleware_stack = self.app.build_middleware_stack()
        self.assertTrue(self.describe("/")["parameters"][0]["required"])
        self.assertIn("409", inner.openapi()["paths"]["/refunds"]["post"]["responses"])
