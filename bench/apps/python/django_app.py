"""Django under WSGI, with persistent psycopg connections."""

import json
import os
from typing import Any

import django
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import models, transaction
from django.http import HttpRequest, JsonResponse
from django.test import override_settings
from django.urls import path
from payonce.django import Guard, get_claim
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(os.environ["DATABASE_URL"])
settings.configure(
    ALLOWED_HOSTS=["127.0.0.1"],
    MIDDLEWARE=["payonce.django.Middleware"],
    ROOT_URLCONF=__name__,
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": options["dbname"],
            **{name.upper(): options[name] for name in ("user", "password", "host", "port")},
            "CONN_MAX_AGE": None,
        },
    },
    LOGGING={"version": 1, "handlers": {"console": {"class": "logging.StreamHandler"}}, "root": {"handlers": ["console"]}},
)
django.setup()
guard = Guard()


class Order(models.Model):
    order_id: models.TextField[str, str] = models.TextField()

    class Meta:
        app_label = "shop"
        db_table = "orders"


def create_order(request: HttpRequest) -> JsonResponse:
    order = Order(order_id=json.loads(request.body)["order_id"])
    order.save()
    return JsonResponse({"id": order.pk}, status=201)


def create_unguarded(request: HttpRequest) -> JsonResponse:
    with transaction.atomic():
        return create_order(request)


def check_out(request: HttpRequest) -> JsonResponse:
    get_claim(request).reference("charge")
    return create_order(request)


def write_note(request: HttpRequest) -> dict[str, str]:
    return {"kind": "checkout", "order": request.META["HTTP_IDEMPOTENCY_KEY"]}


def read_user(request: HttpRequest) -> str:
    return str(request.META["HTTP_AUTHORIZATION"])


urlpatterns = [
    path("unguarded", create_unguarded),
    path("transaction", guard.route(scope=read_user, transaction=True)(create_order)),
    path("checkout", guard.route(scope=read_user, transaction=True, note=write_note, recovers=True)(check_out)),
    path("separate", guard.route(scope=read_user)(create_unguarded)),
]

# Unguarded routes get a second WSGI application without the guard's middleware, which would slow them down.
guarded_app = get_wsgi_application()
with override_settings(MIDDLEWARE=[]):
    plain_app = get_wsgi_application()


def app(environ: dict[str, Any], start_response: Any) -> Any:
    is_guarded = environ["PATH_INFO"] in ("/checkout", "/transaction", "/separate")
    return (guarded_app if is_guarded else plain_app)(environ, start_response)
