"""FastAPI's dependency injection and OpenAPI schema."""

import asyncio
from collections.abc import AsyncIterator
from inspect import Parameter, Signature
from typing import Any

from fastapi import BackgroundTasks, Depends, Header, Request, Response

from .._claims.openapi import HEADER, PROBLEM_NAME, build_problem_schema, describe_key, describe_operation
from .._claims.options import Options
from .._core.http import SAFE_METHODS
from .._core.threads import watch_task
from .exchange import find_exchanges
from .routes import list_own_routes


def build_signature(
    signature: Signature, claims: list[str], dependencies: dict[str, Any], options: Options, is_transactional: bool,
) -> tuple[Signature, dict[str, str]]:
    """Returns the signature that FastAPI should see: without the Claim parameters, and with the guard's dependencies added.

    The second result says which parameter receives each dependency's value, such as {"session": "db", "key": "payonce_key"}.
    """

    async def collect(**values: Any) -> dict[str, Any]:
        return values

    async def collect_and_watch(**values: Any) -> AsyncIterator[dict[str, Any]]:
        """Rolls back if the handler raises, or if its result fails the response model's validation.

        This happens before other dependencies and error handlers see the exception.
        """
        try:
            yield {**values, "is_task_cancelled": watch_task()}
        except Exception:
            for exchange in find_exchanges(values["request"].scope).values():
                await exchange.abort()
            raise
        except asyncio.CancelledError:  # a `def` handler runs on, and must stop waiting before its session is closed
            for exchange in find_exchanges(values["request"].scope).values():
                if exchange.attempt:
                    exchange.attempt.leave_handler(raised=True)
            raise

    needs = [_declare("request", Request), _declare("response", Response), _declare("tasks", BackgroundTasks)]
    if not options.key:  # declare the header as optional, so that a missing key gets the guard's 400 instead of FastAPI's 422
        needs.append(_declare("idempotency_key", str, Header(None, alias=HEADER, description=describe_key(options))))
    collector = collect_and_watch if is_transactional else collect
    vars(collector)["__signature__"] = Signature(needs)
    parameters = [parameter for name, parameter in signature.parameters.items() if name not in claims]
    names = {}
    for role, dependency in dependencies.items():
        # Reuse the handler's own parameter if it declares the same dependency. FastAPI walks a dependency's whole tree for each
        # declaration, even if the value is cached.
        declared = next((parameter for parameter in parameters if _declares(parameter, dependency)), None)
        if not declared:
            parameters.append(declared := _declare("payonce_" + role, Any, dependency))
        names[role] = declared.name
    return signature.replace(parameters=[*parameters, _declare("payonce_context", Parameter.empty, Depends(collector))]), names


def _declare(name: str, annotation: Any, default: Any = Parameter.empty) -> Parameter:
    return Parameter(name, Parameter.KEYWORD_ONLY, annotation=annotation, default=default)


def _declares(parameter: Parameter, dependency: Any) -> bool:
    markers = (*getattr(parameter.annotation, "__metadata__", ())[-1:], parameter.default)
    return bool(dependency.use_cache) and any(type(marker) is type(dependency) and vars(marker) == vars(dependency) for marker in markers)


def describe_in_openapi(app: Any) -> None:
    """Adds the guard's header and responses to the app's OpenAPI document. Call it again if app.openapi may have been replaced."""
    generate = app.openapi

    def openapi() -> Any:
        document = generate()
        for route in list_own_routes(app.router):
            options = getattr(getattr(route, "endpoint", None), "_payonce_options", None)
            operations = document.get("paths", {}).get(route.path_format, {}) if options else {}
            for method, operation in operations.items():
                if options and method.upper() in set(route.methods or ()).difference(SAFE_METHODS):
                    describe_operation(operation, options)
                    document.setdefault("components", {}).setdefault("schemas", {})[PROBLEM_NAME] = build_problem_schema()
        return document

    if getattr(generate, "__code__", None) is not openapi.__code__:
        app.openapi = openapi
