"""The README's views, and the other forms of a guarded view."""

from typing import Any

from django.http import JsonResponse
from django.urls import path
from django.utils.decorators import method_decorator
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import serializers, viewsets
from rest_framework.decorators import api_view
from rest_framework.response import Response

from . import views
from .models import Order
from .views import get_caller, guard


class OrderSerializer(serializers.ModelSerializer):
    class Meta:
        model, fields = Order, "__all__"


@method_decorator(guard.route(scope=get_caller, transaction=True), name="create")
class OrderViewSet(viewsets.ModelViewSet):
    queryset, serializer_class = Order.objects.all(), OrderSerializer


@extend_schema(request=None, responses={200: OrderSerializer, 409: OpenApiResponse(OrderSerializer, "Sold out")})
@api_view(["GET", "POST"])
@guard.route(scope="shop", optional=True)
def reserve(request: Any) -> Response:
    return Response({"id": Order.objects.create().pk})


def place_order(request: Any) -> JsonResponse:
    return JsonResponse({"id": Order.objects.create().pk, "tenant": request.tenant.pk}, status=int(request.GET.get("status", 201)))


ROUTES = {
    "lock": {"transaction": True}, "durable": {"transaction": True, "durable_claim": True},
    "recovers": {"transaction": True, "recovers": True}, "alone": {},
}
SCOPES = {"constant": "shop", "name": lambda request: request.user.username, "documented": get_caller}
urlpatterns = [
    path("plain", views.create_order), path("rest", views.OrderView.as_view()), path("reserve", reserve),
    path("orders", OrderViewSet.as_view({"get": "list", "post": "create"})),
    *(path(f"{name}/{route}", guard.route(scope=SCOPES[name], **ROUTES[route])(place_order)) for name in SCOPES for route in ROUTES),
]
