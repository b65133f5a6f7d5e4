from itertools import takewhile

from django.core.management import call_command
from django.core.management.base import BaseCommand, CommandError
from django.db import connection
from django.db.migrations.executor import MigrationExecutor


class Command(BaseCommand):
    help = "Applies the pending migrations up to the first one that is not marked `expand = True`."

    def add_arguments(self, parser):
        parser.add_argument("--check", action="store_true", help="change nothing, and fail if there are any")

    def handle(self, check, **options):
        executor = MigrationExecutor(connection)
        pending = [migration for migration, _ in executor.migration_plan(executor.loader.graph.leaf_nodes())]
        for migration in takewhile(lambda m: getattr(m, "expand", False), pending):
            if check:
                raise CommandError(f"{migration} is pending")
            call_command("forward", migration.app_label, migration.name)
