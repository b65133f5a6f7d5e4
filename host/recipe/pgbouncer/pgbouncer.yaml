# PgBouncer, with the program of Debian's package.
#
#   apt-get download pgbouncer     # beside this file; then set version below
#   theseus package build pgbouncer.yaml --key KEY -o pgbouncer.zip
#
# The address comes from the unit's configuration file, and the unit's user logs in at the Unix socket without a password.
# /etc/theseus/services/pgbouncer.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD, CLIENT_DATABASE     a client's login, which must still work after an update
#   PGBOUNCER_INI     that file, if a script hides it
#   PGHOST, PGPORT    an address or a socket's directory, and the port, if a socket unit has others than that file
#   PGUSER, PGPASSWORD     one of admin_users, to drain pools in session mode without that socket; PGSSL* work too
name: pgbouncer
version: 1.18.0
from: 1.x
rollback: always
unit: pgbouncer.service
# If one of these services leads on a host, it hands over before pgbouncer stops there.
# Write their names as `theseus service list` shows them.
fronts: [patroni, postgresql]
files:
  /usr/sbin/pgbouncer: pgbouncer_$VERSION-*.deb

running-version: theseus recipe pgbouncer running-version
healthy: theseus recipe pgbouncer healthy
check: theseus recipe pgbouncer check
drain: theseus recipe pgbouncer drain
undrain: theseus recipe pgbouncer undrain
