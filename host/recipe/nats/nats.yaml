# NATS, with or without JetStream, with the file of Debian's package.
#
#   apt-get download nats-server     # beside this file; then set version below
#   theseus package build nats.yaml --key KEY -o nats.zip
#
# The unit decides how the server stops. The makers' unit uses lame duck mode. Debian's needs this from
# `systemctl edit nats-server`, under [Service]:  ExecStop=  KillSignal=SIGUSR2  TimeoutStopSec=150
#
# With JetStream or TLS the server needs a monitoring port. That and the TLS files come from its configuration.
# /etc/theseus/services/nats.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD     a client's login, which must still work after an update
#   NATS_USER, NATS_PASSWORD    a user of the system account, if the other servers' monitoring ports are out of reach
#   NATS_CREDS                  the same as a credentials file
#   MONITOR_URL, NATS_CA, NATS_CERT, NATS_KEY    in place of the configuration's
#   ALLOW_OUTAGE=yes            skips safe-to-stop
name: nats
version: 2.9.10
# For the next minor version, read its upgrade guide, and name the versions that it may follow.
# from: ">= 2.8, < 2.10"
unit: nats-server.service
files:
  # From a release of nats.io: nats-server-v$VERSION-linux-amd64.tar.gz:*/nats-server
  /usr/sbin/nats-server: nats-server_$VERSION-*.deb

running-version: theseus recipe nats running-version
healthy: theseus recipe nats healthy
leader: theseus recipe nats leader
check: theseus recipe nats check
safe-to-stop: theseus recipe nats safe-to-stop
after-start: theseus recipe nats after-start
