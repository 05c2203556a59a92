"""The app in Django. It lists no marker."""

import json
import os
from collections.abc import Callable
from functools import wraps

from django.conf import settings
from django.core.asgi import get_asgi_application
from django.db import DatabaseError, connection, transaction
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from django.utils.deprecation import MiddlewareMixin
from payonce.django import Guard, get_claim
from psycopg.conninfo import conninfo_to_dict
from shop import INSERT, JOINED, ROUTES, URL, charge, read_rejection

View = Callable[[HttpRequest], HttpResponse]
options = conninfo_to_dict(URL)
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
settings.configure(
    DATABASES={"default": database}, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["127.0.0.1"],
    MIDDLEWARE=[__name__ + ".commit_request", __name__ + ".CopyStatus", "payonce.django.Middleware"],
)


def commit_request(get_response: View) -> View:
    def middleware(request: HttpRequest) -> HttpResponse:
        if request.path == "/" + JOINED:
            return get_response(request)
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


class UpstreamError(Exception):
    """Its argument is another service's status."""


class CopyStatus(MiddlewareMixin):
    def process_exception(self, request: HttpRequest, error: Exception) -> HttpResponse | None:
        return HttpResponse(status=error.args[0]) if isinstance(error, UpstreamError) else None


def limit(view: View) -> View:
    @wraps(view)
    def check(request: HttpRequest) -> HttpResponse:
        return HttpResponse(status=status) if (status := read_rejection(request.headers, "limit")) else view(request)

    return check


def sell(request: HttpRequest) -> HttpResponse:
    if status := read_rejection(request.headers, "release"):
        get_claim(request).release()
        return HttpResponse(status=status)
    order = json.loads(request.body)
    charge(order["order_id"], get_claim(request))
    connection.cursor().execute(INSERT, [order["order_id"]])
    if status := read_rejection(request.headers, "throw"):
        raise UpstreamError(status)
    if status := read_rejection(request.headers, "respond"):
        return HttpResponse(status=status)
    if "redirect" in order:
        return HttpResponse(status=order["redirect"], headers={"Location": "/thanks"})
    return JsonResponse(order, status=201)


guard = Guard(claim_timeout=float(os.environ["CLAIM_TIMEOUT"]))
urlpatterns = [
    path(name, limit(guard.route(scope="shop", recovers=recovers, transaction=name == JOINED)(sell)))
    for name, recovers in (ROUTES | {JOINED: True}).items()
]
app = get_asgi_application()
