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
from payonce.django import Guard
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
    order_id: "models.TextField[str, str]" = models.TextField()

    class Meta:
        app_label = "shop"
        db_table = "orders"


def create_order(request: HttpRequest) -> JsonResponse:
    order = Order(order_id=json.loads(request.body)["order_id"])
    order.save()
    return JsonResponse({"id": order.pk}, status=201)


def create_with_floor(request: HttpRequest) -> JsonResponse:
    response, key = create_order(request), request.META["HTTP_IDEMPOTENCY_KEY"]
    driver = connection.connection
    # Django turns prepared statements off, and the other routes must find that setting unchanged.
    threshold, driver.prepare_threshold = driver.prepare_threshold, 0
    with psycopg.Cursor(driver) as cursor:
        cursor.execute("SELECT body FROM floor_keys WHERE key = %s", [key]).fetchall()
        cursor.execute("INSERT INTO floor_keys VALUES (%s, %s)", [key, response.content])
    driver.prepare_threshold = threshold
    return response


@guard.route(scope=lambda request: request.META["HTTP_AUTHORIZATION"], transaction=True)
def create_guarded(request: HttpRequest) -> JsonResponse:
    return create_order(request)


urlpatterns = [
    path("unguarded", transaction.atomic(create_order)),
    path("floor", transaction.atomic(create_with_floor)),
    path("guarded", create_guarded),
]

# There are two applications, so that the guard's middleware does not slow down the baseline.
guarded_app = get_wsgi_application()
with override_settings(MIDDLEWARE=[]):
    plain_app = get_wsgi_application()


def app(environ: dict[str, Any], start_response: Any) -> Any:
    return (guarded_app if environ["PATH_INFO"] == "/guarded" else plain_app)(environ, start_response)
