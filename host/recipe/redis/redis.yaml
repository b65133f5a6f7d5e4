# Redis or Valkey with Sentinel, with the files of Debian's Redis. The sentinels go first, then the replicas,
# then the primary.
#
#   apt-get download redis-tools     # beside this file; then set version below
#   theseus package build redis.yaml --key KEY -o redis.zip
#
# Addresses, TLS files and passwords come from the configuration file that the unit names, and from Sentinel's
# in the same directory. /etc/theseus/services/redis.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD     a client's login, which must still work after an update
#   REDIS_USER, REDISCLI_AUTH     a login that all instances take, if the files have no administrator's password
#   MASTER_NAME                   this instance's group, if Sentinel has not exactly one that lists it
#   REDIS_HOST, REDIS_PORT, REDIS_CONF, REDIS_DIR, CONFIG_COMMAND (a renamed CONFIG)     in place of what is found
# Both redis.env and redis-sentinel.env may set (one KEY=value to a line):
#   SENTINEL_CONF, SENTINEL_HOST, SENTINEL_PORT, SENTINEL_USER, SENTINEL_PASSWORD        in place of what is found
#   CLI_OPTIONS         these of redis-cli: --tls --cacert --cacertdir --cert --key --sni --user --pass
#   ALLOW_OUTAGE=yes    skips safe-to-stop
# A sentinel must have a quorum for each of its groups, unless redis-sentinel.env sets MASTER_NAME.
name: redis
version: 7.0.15
# For a step to another x.y line, such as 7.0 to 7.2, enable from here and rollback below.
# from: ">= 7.0"
# For a build that is not Debian's, name its programs as the sources in files.
# Debian's units need a build with systemd support, or a drop-in with Type=exec.

services:
  - name: redis-sentinel
    unit: redis-sentinel.service
    rollback: always
    files:
      # Debian's redis-sentinel and redis-server are links to one program.
      /usr/bin/redis-sentinel: redis-tools_*$VERSION-*.deb:usr/bin/redis-check-rdb
    running-version: theseus recipe redis-sentinel running-version
    healthy: theseus recipe redis-sentinel healthy
    check: theseus recipe redis-sentinel check
    safe-to-stop: theseus recipe redis-sentinel safe-to-stop
    before-rollback: theseus recipe redis-sentinel before-rollback

  - name: redis
    unit: redis-server.service
    # An older line cannot read the files of a newer primary.
    # rollback: until-leader
    files:
      /usr/bin/redis-server: redis-tools_*$VERSION-*.deb:usr/bin/redis-check-rdb
      /usr/bin/redis-cli: redis-tools_*$VERSION-*.deb
    running-version: theseus recipe redis running-version
    healthy: theseus recipe redis healthy
    leader: theseus recipe redis leader
    check: theseus recipe redis check
    backup: theseus recipe redis backup
    safe-to-stop: theseus recipe redis safe-to-stop
    drain: theseus recipe redis drain
    undrain: theseus recipe redis undrain
    hand-over: theseus recipe redis hand-over
    before-rollback: theseus recipe redis before-rollback
