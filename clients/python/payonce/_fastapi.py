"""FastAPI's dependency injection and OpenAPI schema."""

from inspect import Parameter, Signature
from typing import Any

from fastapi import BackgroundTasks, Depends, Header, Request

_DESCRIPTION = "A unique value for this operation, such as a UUID. Send the same value when you retry."


async def _no_owner() -> None:
    return None


def build_signature(signature: Signature, claims: list[str], scope: Any) -> Signature:
    """Replaces the handler's Claim parameters with a dependency on what the guard needs."""
    dependency = scope if hasattr(scope, "dependency") else Depends(_no_owner)

    async def collect(
        request: Request, tasks: BackgroundTasks, owner: Any = dependency,
        idempotency_key: str = Header(None, alias="Idempotency-Key", description=_DESCRIPTION),
    ) -> tuple[Request, BackgroundTasks, Any]:
        return request, tasks, owner

    kept = [parameter for name, parameter in signature.parameters.items() if name not in claims]
    return signature.replace(parameters=[*kept, Parameter("payonce_context", Parameter.KEYWORD_ONLY, default=Depends(collect))])


def require_header_in_openapi(app: Any) -> None:
    """The header is declared optional only so that the guard reports its absence, with 400."""
    generate = app.openapi

    def openapi() -> Any:
        schema = generate()
        for path in schema.get("paths", {}).values():
            for method in ("post", "put", "patch", "delete"):
                for parameter in path.get(method, {}).get("parameters", ()):
                    if parameter.get("description") == _DESCRIPTION:
                        parameter["required"] = True
        return schema

    app.openapi = openapi
