"""With "payonce.django" in INSTALLED_APPS, `manage.py check` and `migrate` report what is wrong with the guard's setup."""

from collections.abc import Sequence
from typing import Any

from django.apps import AppConfig
from django.conf import settings
from django.core import checks
from django.urls import get_resolver

from ._exchange import guards


class PayonceConfig(AppConfig):
    name = "payonce.django"
    label = "payonce"

    def ready(self) -> None:
        checks.register(check_guards, "payonce")


def check_guards(databases: Sequence[str] | None = None, **_: Any) -> list[checks.CheckMessage]:
    """Reports setup problems as warnings, because an error would block the migration that installs the SQL."""
    if getattr(settings, "ROOT_URLCONF", None):
        get_resolver().url_patterns  # noqa: B018 (it imports the views, and so makes the guards)
    problems = {guard._find_problem(may_connect=guard._using in (databases or ())) for guard in list(guards)}
    return [checks.Warning(problem, id="payonce.W001") for problem in sorted(filter(None, problems))]
