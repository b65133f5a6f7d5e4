# etcd, with the files of Debian's packages.
#
#   apt-get download etcd-server etcd-client     # beside this file; then set version below
#   theseus package build etcd.yaml --key KEY -o etcd.zip
#
# The address and the TLS files come from the unit. /etc/theseus/services/etcd.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD     a client's login, which must still work after an update
#   ETCDCTL_USER, ETCDCTL_PASSWORD      a user with the role root, if etcd has authentication
#   ETCDCTL_CERT, ETCDCTL_KEY           a client certificate, if etcd's own are not for clients
#   URL, METRICS_URL, ETCDCTL_CACERT    in place of the unit's
#   MEMBER_NAME       with URL: this host's member, if its peer URL is not an address of the host (NAT)
#   ALLOW_OUTAGE=yes  skips safe-to-stop, as a cluster of one or two voters needs
name: etcd
version: 3.4.23
# etcd moves one minor version at a time, so edit this with the version. Such a step can be
# rolled back only until the last member takes it.
from: ">= 3.3, < 3.5"
unit: etcd.service
files:
  # From a release of etcd.io: etcd-v$VERSION-linux-amd64.tar.gz:*/etcd
  /usr/bin/etcd: etcd-server_$VERSION-*.deb
  /usr/bin/etcdctl: etcd-client_$VERSION-*.deb

running-version: theseus recipe etcd running-version
healthy: theseus recipe etcd healthy
leader: theseus recipe etcd leader
check: theseus recipe etcd check
backup: theseus recipe etcd backup
safe-to-stop: theseus recipe etcd safe-to-stop
hand-over: theseus recipe etcd hand-over
