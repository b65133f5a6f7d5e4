from django.db.models import F

from shop.models import Order

# Pairs of the rows that are still to be filled, and their new values. `manage backfill` applies them.
BACKFILLS = [(Order.objects.filter(cents=None), {"cents": F("price") * 100})]
