from decimal import Decimal
from pathlib import Path

from django.http import HttpResponse
from django.urls import path

from shop.models import Order

# Read once, so that /version reports the running code.
VERSION = (Path(__file__).parent.parent / "VERSION").read_text()


def version(request):
    return HttpResponse(VERSION)


def health(request):
    Order.objects.last()  # selects every column, so it fails on a schema that does not fit this code
    return HttpResponse("ok\n")


def ready(request):
    if Path("/run/shop/drained").exists():
        return HttpResponse("drained\n", status=404)
    return health(request)


def orders(request):
    if request.method == "POST":
        order = Order.place(request.POST["item"], Decimal(request.POST["price"]))
        return HttpResponse(f"{order}\n", status=201)
    return HttpResponse(f"{order}\n" for order in Order.objects.order_by("id"))


urlpatterns = [path("version", version), path("health", health), path("ready", ready), path("orders", orders)]
