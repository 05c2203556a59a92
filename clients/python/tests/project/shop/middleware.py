from types import SimpleNamespace
from typing import Any


def choose_tenant(get_response: Any) -> Any:
    """A replacement for django-tenants, in the variants that do not have it."""

    def respond(request: Any) -> Any:
        request.tenant = SimpleNamespace(pk=1)
        return get_response(request)

    return respond
