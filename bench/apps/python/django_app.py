"""Django under WSGI, with persistent psycopg connections."""

import json
import os
from typing import Any

import django
import psycopg
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models, transaction
from django.http import HttpRequest, JsonResponse
from django.test import override_settings
from django.urls import path
from payonce.django import Guard, get_claim
from psycopg.conninfo import conninfo_to_dict

CLAIM = "INSERT INTO floor_keys (key) VALUES (%s)"
STORE = "UPDATE floor_keys SET body = %s WHERE key = %s"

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
    order_id: "models.TextField[str, str]" = models.TextField()

    class Meta:
        app_label = "shop"
        db_table = "orders"


def create_order(request: HttpRequest) -> JsonResponse:
    order = Order(order_id=json.loads(request.body)["order_id"])
    order.save()
    return JsonResponse({"id": order.pk}, status=201)


def execute_on_driver(statement: str, *values: object) -> None:
    connection.ensure_connection()
    driver = connection.connection
    # Django turns prepared statements off. Turn them on for this statement only, so that the other routes are not
    # affected.
    threshold, driver.prepare_threshold = driver.prepare_threshold, 0
    with psycopg.Cursor(driver) as cursor:
        cursor.execute(statement.encode(), values)
    driver.prepare_threshold = threshold


def create_unguarded(request: HttpRequest) -> JsonResponse:
    with transaction.atomic():
        return create_order(request)


def create_with_transaction_floor(request: HttpRequest) -> JsonResponse:
    key = request.META["HTTP_IDEMPOTENCY_KEY"]
    execute_on_driver(CLAIM, key)
    with transaction.atomic():
        response = create_order(request)
        execute_on_driver(STORE, response.content, key)
    return response


def create_with_separate_floor(request: HttpRequest) -> JsonResponse:
    key = request.META["HTTP_IDEMPOTENCY_KEY"]
    execute_on_driver(CLAIM, key)
    response = create_unguarded(request)
    execute_on_driver(STORE, response.content, key)
    return response


def check_out(request: HttpRequest) -> JsonResponse:
    get_claim(request).reference("charge")
    return create_order(request)


def find_order(request: HttpRequest) -> JsonResponse:
    return JsonResponse({"found": Order._default_manager.filter(pk=1).exists()})


def write_note(request: HttpRequest) -> dict[str, str]:
    return {"kind": "checkout", "order": request.META["HTTP_IDEMPOTENCY_KEY"]}


def read_user(request: HttpRequest) -> str:
    return str(request.META["HTTP_AUTHORIZATION"])


urlpatterns = [
    path("unguarded", create_unguarded),
    path("transaction-floor", create_with_transaction_floor),
    path("separate-floor", create_with_separate_floor),
    path("transaction", guard.route(scope=read_user, transaction=True)(create_order)),
    path("checkout", guard.route(scope=read_user, transaction=True, note=write_note, recovers=True)(check_out)),
    path("unguarded-read", find_order),
    path("transaction-read", find_order),
    path("separate", guard.route(scope=read_user)(create_unguarded)),
]

# Unguarded routes get a second WSGI application without the guard's middleware, which would slow them down.
guarded_app = get_wsgi_application()
with override_settings(MIDDLEWARE=[]):
    plain_app = get_wsgi_application()


def app(environ: dict[str, Any], start_response: Any) -> Any:
    is_guarded = environ["PATH_INFO"] in ("/checkout", "/transaction", "/transaction-read", "/separate")
    return (guarded_app if is_guarded else plain_app)(environ, start_response)
