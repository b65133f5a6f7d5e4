# Minor versions of PostgreSQL 15, with the files of Debian's packages. The standbys go first, each before its
# upstream server. The primary then restarts in place, which drops its connections. Theseus does not upgrade to
# another major version. For a server that Patroni runs, use the recipe patroni.
#
#   apt-get download postgresql-15 postgresql-client-15     # beside this file; then set version below
#   theseus package build postgresql.yaml --key KEY -o postgresql.zip
#
# The socket and the port come from the running server. /etc/theseus/services/postgresql.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD, CLIENT_DATABASE     a client's login, which must still work after an update
#   PGUSER, PGPASSWORD    a superuser's login, if the user below may not log in without a password
#   PGHOST, PGPORT, CONFIG_DIR     in place of what is found; other PG* variables of psql work too
#   PRIMARY_LOGIN="user=monitor dbname=postgres"     with synchronous replication, a login at the primary
#                         that has pg_read_all_stats; by default the user of primary_conninfo
#   ALLOW_OUTAGE=yes      skips safe-to-stop: commits wait while a synchronous standby restarts
#   FAILOVER_PAUSED=yes   Patroni, repmgrd or pg_auto_failover is connected, and will not act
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

running-version: theseus recipe postgresql running-version
healthy: theseus recipe postgresql healthy
leader: theseus recipe postgresql leader
rank: theseus recipe postgresql rank
check: theseus recipe postgresql check
safe-to-stop: theseus recipe postgresql safe-to-stop
drain: theseus recipe postgresql drain
# Minor versions share one data format. For a backup all the same, enable this, set PGPORT, and raise timeout:
# backup: pg_basebackup -w -D "$THESEUS_BACKUP/base" --checkpoint fast
