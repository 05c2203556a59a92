"""Describes a guarded route in an OpenAPI document, whichever framework generated the document."""

from copy import deepcopy
from typing import Any

from .._core.contract import CONTRACT
from .options import Options

HEADER = "Idempotency-Key"
PROBLEM_NAME = "IdempotencyProblem"
_PROBLEM = {"$ref": "#/components/schemas/" + PROBLEM_NAME}
_REPLAYED = {"description": "It is true if this is the stored response to an earlier request with this key.", "schema": {"type": "string"}}
_RETRY_AFTER = {"description": "The number of seconds to wait before retrying with the same key.", "schema": {"type": "integer"}}


def describe_key(options: Options) -> str:
    text = "A unique value for this operation, such as a UUID. Send the same value when you retry."
    return text + " Without it, a retry repeats the operation." if options.optional else text


def build_problem_schema() -> dict[str, Any]:
    properties = {name: {"type": "integer" if name == "status" else "string"} for name in ("type", "code", "status", "title", "detail")}
    properties["retry"] = {"type": "string", "description": "How to retry: same_key, changed_request or never."}
    return {"type": "object", "description": "An error of the idempotency guard.", "properties": properties, "required": list(properties)}


def describe_operation(operation: dict[str, Any], options: Options) -> None:
    """Adds the key header and the guard's errors and response headers to an operation. Calling it again changes nothing."""
    if not options.key:
        parameters = operation.setdefault("parameters", [])
        declared = [given for given in parameters if given.get("in") == "header" and given.get("name", "").lower() == HEADER.lower()]
        if not declared:
            schema = {"type": "string", "minLength": 1}
            parameters.append(header := {"in": "header", "name": HEADER, "description": describe_key(options), "schema": schema})
            declared.append(header)
        for parameter in declared:
            parameter["required"] = parameter.get("required", False) or not options.optional
    responses = operation.setdefault("responses", {})
    for status, given in responses.items():
        if "$ref" not in given and not str(status).startswith("5"):
            responses[status] = response = deepcopy(given)  # other operations may share it
            if set(response.get("content", ())) != {"application/problem+json"} or not _has_problem(response):
                response.setdefault("headers", {}).setdefault("Idempotency-Replayed", deepcopy(_REPLAYED))
    for status in (400, 409, 422):
        _add_problems(responses.setdefault(str(status), {}), status, options)


def _has_problem(response: dict[str, Any]) -> bool:
    schema = response.get("content", {}).get("application/problem+json", {}).get("schema", {})
    return _PROBLEM in (schema, *schema.get("anyOf", ()))


def _add_problems(response: dict[str, Any], status: int, options: Options) -> None:
    if "$ref" in response or _has_problem(response):
        return
    problems = {problem["code"]: problem for problem in CONTRACT["problems"].values() if problem["status"] == status}
    if options.optional:
        problems.pop("idempotency_key_missing", None)
    lines = "\n".join(f"- `{code}`: {problem['title']}." for code, problem in problems.items())
    response["description"] = "\n\n".join(filter(None, (response.get("description"), lines)))
    content = response.setdefault("content", {}).setdefault("application/problem+json", {})
    content["schema"] = {"anyOf": [content["schema"], dict(_PROBLEM)]} if content.get("schema") else dict(_PROBLEM)
    if any(problem["retry_after"] for problem in problems.values()):
        response.setdefault("headers", {}).setdefault("Retry-After", deepcopy(_RETRY_AFTER))
