"""FastAPI's dependency injection and OpenAPI schema."""

from collections.abc import AsyncIterator
from inspect import Parameter, Signature
from typing import Any

from fastapi import BackgroundTasks, Depends, Header, Request

_REQUIRED = "A unique value for this operation, such as a UUID. Send the same value when you retry."
_OPTIONAL = _REQUIRED + " Without it, a retry repeats the operation."


def build_signature(
    signature: Signature, claims: list[str], dependencies: dict[str, Any], header: str | None, is_transactional: bool,
) -> tuple[Signature, dict[str, str]]:
    """Replaces the handler's Claim parameters with what the guard needs. Also returns the parameter's name for each dependency.

    header is "required", "optional", or None if the key comes from elsewhere.
    """

    async def collect(**values: Any) -> dict[str, Any]:
        return values

    async def collect_and_watch(**values: Any) -> AsyncIterator[dict[str, Any]]:
        """Rolls back before other dependencies and error handlers see an exception, also one from the response model."""
        try:
            yield values
        except Exception:
            for exchange in values["request"].scope.get("payonce", {}).values():
                await exchange.abort()
            raise

    needs = [_declare("request", Request), _declare("tasks", BackgroundTasks)]
    if header:
        description = _REQUIRED if header == "required" else _OPTIONAL
        needs.append(_declare("idempotency_key", str, Header(None, alias="Idempotency-Key", description=description)))
    collector = collect_and_watch if is_transactional else collect
    vars(collector)["__signature__"] = Signature(needs)
    parameters = [parameter for name, parameter in signature.parameters.items() if name not in claims]
    names = {}
    for role, dependency in dependencies.items():
        # FastAPI walks through a dependency's whole tree each time that it is declared, even if its value is cached.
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
