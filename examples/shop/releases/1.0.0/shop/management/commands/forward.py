from django.core.management import call_command
from django.core.management.base import BaseCommand, CommandError
from django.db import connection
from django.db.migrations.loader import MigrationLoader
from django.db.models.signals import pre_migrate


def refuse_way_back(plan, **kwargs):
    if any(backwards for _, backwards in plan):
        raise CommandError("somebody else has migrated further meanwhile")


class Command(BaseCommand):
    help = "Is `migrate APP MIGRATION`, but never undoes the later migrations, as that command does."

    def add_arguments(self, parser):
        parser.add_argument("app")
        parser.add_argument("migration")
        parser.add_argument("--check", action="store_true", help="change nothing, and fail if it is pending")

    def handle(self, app, migration, check, **options):
        loader = MigrationLoader(connection)
        target = loader.get_migration_by_prefix(app, migration)
        if (app, target.name) in loader.applied_migrations:
            return
        if check:
            raise CommandError(f"{target} is pending")
        pre_migrate.connect(refuse_way_back)
        call_command("migrate", app, target.name)
