"""FastAPI's dependency injection and OpenAPI schema."""

from collections.abc import AsyncIterator
from inspect import Parameter, Signature
from typing import Any

from fastapi import BackgroundTasks, Depends, Header, Request

_REQUIRED = "A unique value for this operation, such as a UUID. Send the same value when you retry."
_OPTIONAL = _REQUIRED + " Without it, a retry repeats the operation."


def build_signature(
    signature: Signature, claims: list[str], dependencies: dict[str, Any], header: str | None, is_transactional: bool,
) -> Signature:
    """Replaces the handler's Claim parameters with a dependency on what the guard needs.

    header is "required", "optional", or None if the key comes from elsewhere.
    """

    async def collect(**values: Any) -> dict[str, Any]:
        return values

    needs = [_declare("request", Request), _declare("tasks", BackgroundTasks)]
    needs += [_declare(name, Any, dependency) for name, dependency in dependencies.items()]
    if is_transactional:
        needs.append(_declare("watch", Any, Depends(_watch_errors)))
    if header:
        description = _REQUIRED if header == "required" else _OPTIONAL
        needs.append(_declare("idempotency_key", str, Header(None, alias="Idempotency-Key", description=description)))
    vars(collect)["__signature__"] = Signature(needs)
    kept = [parameter for name, parameter in signature.parameters.items() if name not in claims]
    return signature.replace(parameters=[*kept, _declare("payonce_context", Parameter.empty, Depends(collect))])


def _declare(name: str, annotation: Any, default: Any = Parameter.empty) -> Parameter:
    return Parameter(name, Parameter.KEYWORD_ONLY, annotation=annotation, default=default)


async def _watch_errors(request: Request) -> AsyncIterator[None]:
    """Rolls back before other dependencies and error handlers see an exception, also one from the response model."""
    try:
        yield
    except Exception:
        for exchange in request.scope.get("payonce", {}).values():
            await exchange.abort()
        raise


def require_header_in_openapi(app: Any) -> None:
    """The header is declared optional only so that the guard reports its absence, with 400."""
    generate = app.openapi

    def openapi() -> Any:
        schema = generate()
        for path in schema.get("paths", {}).values():
            for method in ("post", "put", "patch", "delete"):
                for parameter in path.get(method, {}).get("parameters", ()):
                    if parameter.get("description") == _REQUIRED:
                        parameter["required"] = True
        return schema

    app.openapi = openapi
