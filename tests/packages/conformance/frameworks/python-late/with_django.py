"""The app in Django. It lists no marker."""

import json
import os
from collections.abc import Callable

from django.conf import settings
from django.core.asgi import get_asgi_application
from django.db import DatabaseError, connection, transaction
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from payonce.django import Guard, get_claim
from psycopg.conninfo import conninfo_to_dict
from shop import INSERT, ROUTES, URL, charge

View = Callable[[HttpRequest], HttpResponse]
options = conninfo_to_dict(URL)
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
settings.configure(
    DATABASES={"default": database}, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["127.0.0.1"],
    MIDDLEWARE=[__name__ + ".commit_request", "payonce.django.Middleware"],
)


def commit_request(get_response: View) -> View:
    def middleware(request: HttpRequest) -> HttpResponse:
        try:
            with transaction.atomic():
                response = get_response(request)
                transaction.set_rollback(response.status_code >= 400)
                return response
        except DatabaseError:
            if (failure := request.headers["On-Failure"]) == "raise":
                raise
            return HttpResponse(status=int(failure))

    return middleware


def sell(request: HttpRequest) -> HttpResponse:
    order = json.loads(request.body)
    charge(order["order_id"], get_claim(request))
    connection.cursor().execute(INSERT, [order["order_id"]])
    if "redirect" in order:
        return HttpResponse(status=order["redirect"], headers={"Location": "/thanks"})
    return JsonResponse(order, status=201)


guard = Guard(claim_timeout=float(os.environ["CLAIM_TIMEOUT"]))
urlpatterns = [path(name, guard.route(scope="shop", recovers=recovers)(sell)) for name, recovers in ROUTES.items()]
app = get_asgi_application()
