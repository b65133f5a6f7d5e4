# MariaDB with Galera, with the files of Debian's packages.
#
#   apt-get download mariadb-server mariadb-server-core mariadb-client mariadb-client-core    # beside this file; then set version below
#   theseus package build galera.yaml --key KEY -o galera.zip
#
# The socket comes from the server's options, and the unit's user logs in without a password.
# /etc/theseus/services/galera.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD, CLIENT_DATABASE     a client's login, which must still work after an update
#   MYSQL_USER, MYSQL_PWD   another account at localhost; mariadb-upgrade needs all privileges
#   SOCKET                  in place of the server's
#   ALLOW_OUTAGE=yes        skips safe-to-stop, as a cluster of two nodes needs
name: galera
version: 10.11.19
# For the next series, read its upgrade guide. Its data cannot go back:
# from: ">= 10.6, < 10.12"
# rollback: never
unit: mariadb.service
# A node that the others' gcache cannot bring up to date copies all data.
timeout: 30m
files:
  /usr/sbin/mariadbd: mariadb-server-core_$VERSION-*.deb
  /usr/bin/mariadb-upgrade: mariadb-server-core_$VERSION-*.deb
  # /usr/share/mysql up to 10.11, and /usr/share/mariadb since.
  /usr/share/mysql: [mariadb-server-core_$VERSION-*.deb, mariadb-server_$VERSION-*.deb]
  /usr/bin/mariadb: mariadb-client-core_$VERSION-*.deb
  /usr/bin/mariadb-check: mariadb-client-core_$VERSION-*.deb
  /usr/bin/mariadb-dump: mariadb-client_$VERSION-*.deb
  # The directory has a setuid program, which a package cannot hold. Add the other plugins that you load.
  /usr/lib/mysql/plugin/auth_ed25519.so: mariadb-server_$VERSION-*.deb
  /usr/lib/mysql/plugin/file_key_management.so: mariadb-server_$VERSION-*.deb
  /usr/lib/mysql/plugin/server_audit.so: mariadb-server_$VERSION-*.deb

running-version: theseus recipe galera running-version
healthy: theseus recipe galera healthy
check: theseus recipe galera check
# Only the system tables. Back up your data with mariadb-backup.
backup: theseus recipe galera backup
safe-to-stop: theseus recipe galera safe-to-stop
after-start: theseus recipe galera after-start
