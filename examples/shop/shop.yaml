# One manifest serves every release: each migration's check asks the database whether there is work to do.
name: shop
from: ">= 1.0"
unit: shop.service
unit-environment: true # the commands get the database's address and password from the unit's EnvironmentFile
files:
  /opt/shop: dist

running-version: curl -fsS http://127.0.0.1:8000/version
healthy: curl -fsS http://127.0.0.1:8000/health

# HAProxy asks for /ready twice a second. systemd removes /run/shop when the service stops.
drain: if [ -d /run/shop ]; then touch /run/shop/drained && sleep 2; fi
undrain: rm -f /run/shop/drained

# showmigrations logs in to the database, which `manage check` does not. Otherwise a wrong password would look like a
# pending migration. The second command refuses a database that the undo could not restore.
check: $THESEUS_NEW/opt/shop/manage showmigrations && $THESEUS_NEW/opt/shop/restore --check
backup: pg_dump --format custom --file "$THESEUS_BACKUP/shop.dump"

migrations:
  # Before the first host, while the old version serves: the migrations that are marked `expand = True`.
  - name: expand
    phase: expand
    run: $THESEUS_NEW/opt/shop/manage expand
    check: $THESEUS_NEW/opt/shop/manage expand --check
  # While every instance is stopped: all other migrations. Without any, the release rolls.
  - name: schema
    phase: offline
    run: $THESEUS_NEW/opt/shop/manage migrate
    check: $THESEUS_NEW/opt/shop/manage migrate --check
    undo: $THESEUS_NEW/opt/shop/restore "$THESEUS_BACKUP/shop.dump"
  # After the last host, while the new version serves.
  - name: backfill
    phase: migrate
    run: $THESEUS_NEW/opt/shop/manage backfill
    check: $THESEUS_NEW/opt/shop/manage backfill --check
