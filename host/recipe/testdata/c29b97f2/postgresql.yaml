# Minor versions of PostgreSQL 15 from Debian 12. The standbys go first. The primary then restarts
# in place, which drops its connections. Theseus does not upgrade to another major version.
#
#   apt-get download postgresql-15 postgresql-client-15     # beside this file; then set version below
#   theseus package build postgresql.yaml --key KEY -o postgresql.zip
#
# /etc/theseus/services/postgresql.env on each host may set:
#   PGHOST=/var/run/postgresql  PGPORT=5432  PGUSER=postgres     or any other variable of psql
#   CONFIG_DIR=/etc/postgresql/15/main
name: postgresql
version: 15.20
from: 15.x
rollback: always
unit: postgresql@15-main.service
user: postgres
files:
  # Add the .deb of each extension that the hosts have to both lists.
  /usr/lib/postgresql/15:
    - postgresql-15_$VERSION-*.deb
    - postgresql-client-15_$VERSION-*.deb
  /usr/share/postgresql/15:
    - postgresql-15_$VERSION-*.deb
    - postgresql-client-15_$VERSION-*.deb

running-version: psql -XAtw -d postgres -c "select split_part(current_setting('server_version'), ' ', 1)"
# A standby must be streaming, or have received WAL in the last minute: it stays healthy
# while its primary restarts.
healthy: |
  state=$(psql -XAtw -d postgres -c "select not pg_is_in_recovery()
    or exists (select from pg_stat_wal_receiver where status = 'streaming')
    or exists (select from pg_ls_waldir() where modification > greatest(pg_postmaster_start_time(), now() - interval '1 minute'))") || exit
  [ "$state" = t ] || { echo "the standby receives no WAL"; exit 1; }
leader: test "$(psql -XAtw -d postgres -c 'select pg_is_in_recovery()')" = f
check: exec "$THESEUS_NEW/usr/lib/postgresql/15/bin/postgres" -D "${CONFIG_DIR:-/etc/postgresql/15/main}" -C data_directory
# A checkpoint now shortens the stop. A server that is down needs none.
drain: if pg_isready -q; then psql -XAtw -d postgres -c checkpoint; fi
# Minor versions share one data format. For a backup all the same, enable this and raise timeout:
# backup: pg_basebackup -w -D "$THESEUS_BACKUP/base" --checkpoint fast
