# Minor versions of PostgreSQL 15 under Patroni, with the files of Debian's packages. The replicas go first, then
# the leader after a switchover. The version is PostgreSQL's: Patroni itself is updated by `theseus host patch`.
#
#   apt-get download postgresql-15 postgresql-client-15     # beside this file; then set version below
#   theseus package build patroni.yaml --key KEY -o patroni.zip
#
# The address, the TLS files and the login of the REST API come from Patroni's configuration and from the PATRONI_*
# variables of its unit. /etc/theseus/services/patroni.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD, CLIENT_DATABASE     a client's login, which must still work after an update
#   PATRONI_CTL_CERTFILE, PATRONI_CTL_KEYFILE     a client certificate, if Patroni's own is not for clients
#   PATRONICTL_CONFIG_FILE, URL, PATRONI_NAME, PATRONI_CTL_CACERT, PATRONI_RESTAPI_USERNAME, PATRONI_RESTAPI_PASSWORD
#                       in place of what is found
#   MIN_REPLICAS=0      how many replicas must stream while a member is down, as a cluster of two needs;
#                       by default 1, or synchronous_node_count
#   BALANCER_SECONDS=12     how long a balancer takes to notice the tag noloadbalance, which the drain sets in Patroni's
#                       configuration file; with 0 the drain leaves that file alone
#   ALLOW_OUTAGE=yes    skips safe-to-stop
name: patroni
version: 15.20
from: 15.x
rollback: always
unit: patroni.service
files:
  # Add the .deb of each extension that the hosts have to both lists.
  /usr/lib/postgresql/15:
    - postgresql-15_$VERSION-*.deb
    - postgresql-client-15_$VERSION-*.deb
  /usr/share/postgresql/15:
    - postgresql-15_$VERSION-*.deb
    - postgresql-client-15_$VERSION-*.deb

running-version: theseus recipe patroni running-version
healthy: theseus recipe patroni healthy
leader: theseus recipe patroni leader
check: theseus recipe patroni check
safe-to-stop: theseus recipe patroni safe-to-stop
drain: theseus recipe patroni drain
undrain: theseus recipe patroni undrain
hand-over: theseus recipe patroni hand-over
