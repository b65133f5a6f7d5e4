# etcd from Debian 12. The hosts need etcd-server and etcd-client.
#
#   apt-get download etcd-server etcd-client     # beside this file; then set version below
#   theseus package build etcd.yaml --key KEY -o etcd.zip
#
# /etc/theseus/services/etcd.env on each host may set:
#   URL=http://127.0.0.1:2379
# That is this host's client URL, and no other member's. For TLS and a login it may also set
# ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY, ETCDCTL_USER and ETCDCTL_PASSWORD.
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

running-version: |
  status=$(ETCDCTL_API=3 etcdctl --endpoints "${URL:-http://127.0.0.1:2379}" endpoint status) &&
    echo $status | cut -d , -f 3 | tr -d ' '
healthy: ETCDCTL_API=3 etcdctl --endpoints "${URL:-http://127.0.0.1:2379}" endpoint health
# There is no hand-over: a leader that is stopped hands over by itself.
leader: |
  status=$(ETCDCTL_API=3 etcdctl --endpoints "${URL:-http://127.0.0.1:2379}" endpoint status) &&
    test "$(echo $status | cut -d , -f 5)" = " true"
check: exec "$THESEUS_NEW/usr/bin/etcd" --version
backup: ETCDCTL_API=3 etcdctl --endpoints "${URL:-http://127.0.0.1:2379}" snapshot save "$THESEUS_BACKUP/etcd.db"
