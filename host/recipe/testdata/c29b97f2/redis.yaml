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
# For a build that is not Debian's, name its redis-server and redis-cli as the sources in files.
# Debian's units need a build with systemd support, or a drop-in with Type=exec.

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
    # them all, and makes this instance a replica before it lifts the pause. Writes are paused only
    # once the sentinels are ready, and a failover that hangs is cancelled and requested again.
    hand-over: |
      redis() { redis-cli -e $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" "$@"; }
      primary() { timeout 2 redis-cli -e $CLI_OPTIONS -h "$host" -p "$port" "$@"; }
      ask() (
        unset REDISCLI_AUTH; [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
        timeout 2 redis-cli -e $CLI_OPTIONS -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" "$@" 2>&1
      )
      sentinel() { ask sentinel "$1" "${MASTER_NAME:-mymaster}"; }
      field() { tr -d '\r' | while IFS=: read -r key value; do case $key in $1) echo "$value" ;; esac; done; }
      has() { case $(echo $1) in *"$2"*) ;; *) false ;; esac; }
      within() { end=$(($(date +%s) + $1)); until $2; do [ "$(date +%s)" -lt $end ] || return 1; sleep 0.05; done; }
      others() {
        count=0
        for one in $(field 'slave[0-9]*'); do case $one in "$address",*) ;; *state=online*) count=$((count + 1)) ;; esac; done
        echo $count
      }
      promoted() {
        set -- $(sentinel get-master-addr-by-name); host=$1 port=$2
        info=$(primary info 2>&1) && [ "$(echo "$info" | field role)" = master ] || return
        [ "$(echo "$info" | field run_id)" != "$self" ] || { address="ip=$host,port=$port"; false; }
      }
      # For 30s after a stall, Sentinel accepts a failover and puts it off.
      tilted() { ! has "$(ask info sentinel)" sentinel_tilt:0; }
      # For 10s after a failover, a sentinel may take a replica for a primary, and would undo its promotion.
      stale() (
        set -- $(sentinel sentinels)
        while [ $# -ge 4 ]; do
          [ "$1 $3" != "ip port" ] || ! has "$(SENTINEL_HOST=$2 SENTINEL_PORT=$4; sentinel replicas)" "role-reported master" || return 0
          shift
        done
        false
      )
      ready() {
        if tilted; then why="Sentinel is in TILT mode or does not answer"
        elif [ "$address" != "ip=$host,port=$port" ] || ! has "$(sentinel master)" "flags master "; then why="Sentinel does not see this primary, or is in a failover"
        elif ! has "$(sentinel replicas)" "flags slave "; then why="Sentinel sees no replica"
        elif stale; then why="a sentinel sees two primaries"
        else why=$(sentinel ckquorum); return
        fi
        false
      }
      caught_up() {
        info=$(redis info replication) && has "$info" state=online || return
        for one in $(echo "$info" | field 'slave[0-9]*'); do
          offset=${one#*offset=}
          [ "${offset%%,*}" -ge "$written" ] || return
        done
      }
      idle() { state=$(sentinel master) && ! has "$state" failover_in_progress; }
      settled() { promoted || idle || tilted; }
      # A reset ends a failover. Sentinel finds the replicas and the other sentinels again within 10s.
      cancelled() { idle || promoted || { has "$state" " ip $host port $port " && sentinel reset; }; }
      attempt() {
        redis client pause 60000 write >/dev/null || exit
        written=$(redis info replication | field master_repl_offset) why="the replicas did not catch up within 5s"
        if within 5 caught_up; then
          why="Sentinel promoted no replica; it answered: $(sentinel failover)"
          within 5 settled
          within 30 cancelled >/dev/null || { echo "the failover neither ended nor could be cancelled; the pause of writes ends by itself"; exit 1; }
        fi
        promoted || { redis client unpause >/dev/null; sleep 2; }
      }
      followed() { [ "$(primary info replication | others)" -ge $((replicas - 1)) ]; }

      info=$(redis info) || exit
      [ "$(echo "$info" | field role)" = master ] || exit 0
      self=$(echo "$info" | field run_id) replicas=$(echo "$info" | others) limit=$(($(date +%s) + 120))
      until promoted; do
        [ "$replicas" -gt 0 ] || { echo "no replica is online"; exit 1; }
        [ "$(date +%s)" -lt $limit ] || { echo "no failover within 120s: $why"; exit 1; }
        if ready; then attempt; else sleep 0.5; fi
      done
      redis replicaof "$host" "$port" && redis client kill type normal && redis client unpause && redis config rewrite || exit
      # This instance is not waited for: it may be unable to read the data of a newer primary.
      within 120 followed || { echo "not all replicas follow $host:$port after 120s"; exit 1; }

    # A replica sets files aside that Debian's version cannot read, and syncs again. Nothing is deleted.
    before-rollback: |
      case $(cut -d ' ' -f 1 "${REDIS_CONF:-/etc/redis/redis.conf}") in *replicaof* | *slaveof*) ;; *) exit 0 ;; esac
      cd "${REDIS_DIR:-/var/lib/redis}" || exit
      for file in *.rdb appendonlydir/*.rdb; do
        [ ! -e "$file" ] || redis-check-rdb "$file" >/dev/null ||
          mv -T "${file%%/*}" "${file%%/*}.$THESEUS_VERSION.$(date +%s)" || exit
      done
