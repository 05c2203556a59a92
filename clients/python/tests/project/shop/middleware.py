from types import SimpleNamespace
from typing import Any


def choose_tenant(get_response: Any) -> Any:
    """Sets request.tenant when the project runs without django-tenants."""

    def respond(request: Any) -> Any:
        request.tenant = SimpleNamespace(pk=1)
        return get_response(request)

    return respond
