# Redis with Sentinel from Debian 12. The sentinels go first, then the replicas, then the primary.
#
#   apt-get download redis-tools     # beside this file; then set version below
#   theseus package build redis.yaml --key KEY -o redis.zip
#
# /etc/theseus/services/redis.env on each host may set:
#   REDIS_HOST=127.0.0.1  REDIS_PORT=6379  REDISCLI_AUTH=     this host's instance and its password
#   REDIS_CONF=/etc/redis/redis.conf  REDIS_DIR=/var/lib/redis
# Both redis.env and redis-sentinel.env may set (one KEY=value to a line):
#   SENTINEL_HOST=127.0.0.1  SENTINEL_PORT=26379  SENTINEL_PASSWORD=  MASTER_NAME=mymaster
#   CLI_OPTIONS=     for redis-cli, such as --tls --cacert FILE
name: redis
version: 7.0.15
# For a step to another x.y line, such as 7.0 to 7.2, enable from here and rollback below.
# from: ">= 7.0"

services:
  - name: redis-sentinel
    unit: redis-sentinel.service
    rollback: always
    files:
      # Debian's redis-sentinel and redis-server are links to this one program.
      /usr/bin/redis-sentinel: redis-tools_*$VERSION-*.deb:usr/bin/redis-check-rdb
    running-version: |
      [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
      info=$(redis-cli -e $CLI_OPTIONS -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" info server) &&
        echo "${info#*redis_version:}" | head -n 1 | tr -d '\r'
    healthy: |
      [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
      redis-cli -e $CLI_OPTIONS -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" sentinel ckquorum "${MASTER_NAME:-mymaster}"
    check: exec "$THESEUS_NEW/usr/bin/redis-sentinel" --version

  - name: redis
    unit: redis-server.service
    # An older line cannot read the files of a newer primary.
    # rollback: until-leader
    files:
      /usr/bin/redis-server: redis-tools_*$VERSION-*.deb:usr/bin/redis-check-rdb
      /usr/bin/redis-cli: redis-tools_*$VERSION-*.deb
    running-version: |
      info=$(redis-cli -e $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" info server) &&
        echo "${info#*redis_version:}" | head -n 1 | tr -d '\r'
    healthy: |
      info=$(redis-cli -e $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" info) || exit
      case $info in
        *[!_]loading:1*) echo "it is loading its data"; exit 1 ;;
        *role:master* | *master_link_status:up*) ;;
        *role:slave*) echo "the replica is not in sync with its primary"; exit 1 ;;
        *) echo "$info"; exit 1 ;;
      esac
    leader: |
      test "$(redis-cli $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" role | head -n 1)" = master
    check: exec "$THESEUS_NEW/usr/bin/redis-server" --version
    backup: redis-cli $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" --rdb "$THESEUS_BACKUP/dump.rdb"

    # SENTINEL FAILOVER alone loses acknowledged writes. This pauses writes until the replicas have
    # them all, and makes this instance a replica before it lifts the pause.
    hand-over: |
      redis() { redis-cli -e $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" "$@"; }
      primary() { timeout 2 redis-cli -e $CLI_OPTIONS -h "$host" -p "$port" "$@"; }
      sentinel() (
        unset REDISCLI_AUTH; [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
        timeout 2 redis-cli -e $CLI_OPTIONS -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" sentinel "$1" "${MASTER_NAME:-mymaster}"
      )
      field() { tr -d '\r' | while IFS=: read -r key value; do case $key in $1) echo "$value" ;; esac; done; }
      within() { end=$(($(date +%s) + $1)); until $2; do [ "$(date +%s)" -lt $end ] || return 1; sleep 0.05; done; }
      online() { count=0; for one in $(field 'slave[0-9]*'); do case $one in *state=online*) count=$((count + 1)) ;; esac; done; echo $count; }
      caught_up() {
        info=$(redis info replication) || return
        for one in $(echo "$info" | field 'slave[0-9]*'); do
          offset=${one#*offset=}
          [ "${offset%%,*}" -ge "$written" ] || return
        done
      }
      promoted() {
        set -- $(sentinel get-master-addr-by-name); host=$1 port=$2
        info=$(primary info) && [ "$(echo "$info" | field role)" = master ] && [ "$(echo "$info" | field run_id)" != "$self" ]
      }
      requested() { promoted || { answer=$(sentinel failover 2>&1); case $answer in OK* | *INPROG*) ;; *) false ;; esac; }; }
      followed() { [ "$(primary info replication | online)" -ge "$replicas" ]; }
      give_up() { redis client unpause; echo "$1"; exit 1; }

      info=$(redis info) || exit
      [ "$(echo "$info" | field role)" = master ] || exit 0
      self=$(echo "$info" | field run_id) replicas=$(echo "$info" | online)
      if ! promoted; then
        [ "$replicas" -gt 0 ] || { echo "no replica is online"; exit 1; }
        sentinel ckquorum && redis client pause 60000 write || exit
        written=$(redis info replication | field master_repl_offset)
        within 10 caught_up || give_up "the replicas did not catch up within 10s"
        within 10 requested || give_up "Sentinel refused the failover: $answer"
        within 25 promoted || { echo "Sentinel promoted no replica within 25s; the pause of writes ends by itself"; exit 1; }
      fi
      redis replicaof "$host" "$port" && redis client kill type normal && redis client unpause && redis config rewrite || exit
      within 120 followed || { echo "not all replicas follow $host:$port after 120s"; exit 1; }

    # A replica sets files aside that Debian's version cannot read, and syncs again. Nothing is deleted.
    before-rollback: |
      case $(cut -d ' ' -f 1 "${REDIS_CONF:-/etc/redis/redis.conf}") in *replicaof* | *slaveof*) ;; *) exit 0 ;; esac
      cd "${REDIS_DIR:-/var/lib/redis}" || exit
      for file in *.rdb appendonlydir/*.rdb; do
        [ ! -e "$file" ] || redis-check-rdb "$file" >/dev/null ||
          mv -T "${file%%/*}" "${file%%/*}.$THESEUS_VERSION.$(date +%s)" || exit
      done
