from django.core.management.base import BaseCommand, CommandError

from shop.backfills import BACKFILLS

BATCH = 5000


class Command(BaseCommand):
    help = "Fills rows in short transactions. After an interruption it continues with the rows that are left."

    def add_arguments(self, parser):
        parser.add_argument("--check", action="store_true", help="change nothing, and fail if rows are left")

    def handle(self, check, **options):
        if check:
            if any(rows.exists() for rows, _ in BACKFILLS):
                raise CommandError("rows are left to fill")
            return
        done = 0
        total = sum(rows.count() for rows, _ in BACKFILLS)
        for rows, values in BACKFILLS:
            last = 0
            while batch := list(rows.filter(pk__gt=last).order_by("pk").values_list("pk", flat=True)[:BATCH]):
                last = batch[-1]
                done += rows.filter(pk__range=(batch[0], last)).update(**values)
                print("progress", done, total, flush=True)  # Theseus reads this line
