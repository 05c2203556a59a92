"""Describes guarded views in the OpenAPI document of drf-spectacular."""

import inspect
from typing import Any

from drf_spectacular import openapi
from drf_spectacular.plumbing import ComponentRegistry, ResolvedComponent

from .._claims.openapi import PROBLEM_NAME, build_problem_schema, describe_operation
from .._claims.options import Options
from .._core.http import SAFE_METHODS
from .._core.private import unwrap_api_view

__all__ = ["AutoSchema"]


class AutoSchema(openapi.AutoSchema):
    """Use it as DEFAULT_SCHEMA_CLASS, or as the base of your own."""

    def get_operation(self, path: str, path_regex: str, path_prefix: str, method: str, registry: ComponentRegistry) -> Any:
        operation = super().get_operation(path, path_regex, path_prefix, method, registry)
        options = _find_options(getattr(self.view, getattr(self.view, "action", None) or method.lower(), None))
        if operation and options and method.upper() not in SAFE_METHODS:
            describe_operation(operation, options)
            problem = ResolvedComponent(PROBLEM_NAME, "schemas", build_problem_schema(), PROBLEM_NAME)  # type: ignore[no-untyped-call]
            registry.register_on_missing(problem)
        return operation


def _find_options(method: Any) -> Options | None:
    options: Options | None = getattr(method, "_payonce_options", None)
    if options or not inspect.ismethod(method):
        return options
    return getattr(unwrap_api_view(method), "_payonce_options", None)
