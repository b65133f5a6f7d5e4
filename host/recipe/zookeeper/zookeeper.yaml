# ZooKeeper, with the files of Debian's package.
#
#   apt-get download libzookeeper-java     # beside this file; then set version below
#   theseus package build zookeeper.yaml --key KEY -o zookeeper.zip
#
# The ports, the TLS files and the voters come from zoo.cfg and its dynamic file.
# /etc/theseus/services/zookeeper.env on each host may set:
#   CA, CERT, KEY       files in PEM format, if there is only a secureClientPort, and Java's stores have another format
#   ZOOCFG              the path of zoo.cfg, if a script hides it
#   ADMIN_URL           such as http://127.0.0.1:8080/commands, in place of the configuration's
#   CLIENT_URL          tcp://HOST:PORT or tls://HOST:PORT, likewise
#   ALLOW_OUTAGE=yes    skips safe-to-stop, as an ensemble of one or two voters needs
name: zookeeper
version: 3.8.0
# For another minor version, name the versions that it may follow. The makers advise one minor version at a time.
# from: ">= 3.7, < 3.9"
unit: zookeeper.service
files:
  # From a release of apache.org: /opt/zookeeper/lib: apache-zookeeper-$VERSION-bin.tar.gz:*/lib
  /usr/share/java/zookeeper.jar: libzookeeper-java_$VERSION-*.deb
  /usr/share/java/zookeeper-jute.jar: libzookeeper-java_$VERSION-*.deb

running-version: theseus recipe zookeeper running-version
healthy: theseus recipe zookeeper healthy
leader: theseus recipe zookeeper leader
# To restore, put the files into an empty version-2 in the dataDir of each server; the logs into dataLogDir, if set.
backup: theseus recipe zookeeper backup
safe-to-stop: theseus recipe zookeeper safe-to-stop
