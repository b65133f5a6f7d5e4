# HAProxy with the program of Debian's package. If the host runs keepalived, the drain stops that, so
# that another host takes the virtual addresses.
#
#   apt-get download haproxy     # beside this file; then set version below
#   theseus package build haproxy.yaml --key KEY -o haproxy.zip
#
# The socket and the addresses come from the configurations. /etc/theseus/services/haproxy.env on each host may set:
#   CLIENT_URLS     pages of this host that must still answer after an update
#   KEEPALIVED_UNIT=keepalived.service     or none, to leave keepalived alone
#   TAKEOVER_SECONDS=10    how long another host may take to serve the addresses
#   ALLOW_OUTAGE=yes       stop also if none does, or if a peer is down
#   HAPROXY_CONF, HAPROXY_SOCKET, KEEPALIVED_CONF, VIRTUAL_ADDRESSES, PEERS     in place of what is found
name: haproxy
version: 2.6.12
from: ">= 2.0"
rollback: always
unit: haproxy.service
user: root
files:
  /usr/sbin/haproxy: haproxy_$VERSION-*.deb

running-version: theseus recipe haproxy running-version
healthy: theseus recipe haproxy healthy
rank: theseus recipe haproxy rank
check: theseus recipe haproxy check
safe-to-stop: theseus recipe haproxy safe-to-stop
drain: theseus recipe haproxy drain
undrain: theseus recipe haproxy undrain
