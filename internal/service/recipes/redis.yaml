# Redis with Sentinel from Debian 12. The sentinels go first, then the replicas, then the primary.
#
#   apt-get download redis-tools     # beside this file; then set version below
#   theseus package build redis.yaml --key KEY -o redis.zip
#
# /etc/theseus/services/redis.env on each host may set:
#   REDIS_HOST=127.0.0.1  REDIS_PORT=6379  REDISCLI_AUTH=     this host's instance and its password
#   REDIS_CONF=/etc/redis/redis.conf  REDIS_DIR=/var/lib/redis
#   MASTER_NAME=mymaster      its group in Sentinel
#   CONFIG_COMMAND=config     if CONFIG is renamed
# Both redis.env and redis-sentinel.env may set (one KEY=value to a line):
#   SENTINEL_HOST=127.0.0.1  SENTINEL_PORT=26379  SENTINEL_PASSWORD=
#   CLI_OPTIONS=        for redis-cli, such as --tls --cacert FILE
#   ALLOW_OUTAGE=yes    skips safe-to-stop
# A sentinel must have a quorum for each of its groups, unless redis-sentinel.env sets MASTER_NAME.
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
      sentinel() { redis-cli -e $CLI_OPTIONS -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" sentinel "$@"; }
      groups=${MASTER_NAME:-$(sentinel masters | sed -n '/^name$/{n;p;}')}
      [ -n "$groups" ] || { echo "Sentinel names no group"; exit 1; }
      for group in $groups; do why=$(sentinel ckquorum "$group" 2>&1) || { echo "$group: $why"; exit 1; }; done
    check: exec "$THESEUS_NEW/usr/bin/redis-sentinel" --version
    # The others must be able to fail over each group. A group that needs all of its sentinels
    # cannot do that during any restart, and is only asked to have them all.
    safe-to-stop: |
      [ "$ALLOW_OUTAGE" != yes ] || exit 0
      [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
      sentinel() { redis-cli -e $CLI_OPTIONS -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" sentinel "$@"; }
      groups=$(sentinel masters) || exit
      for group in $(echo "$groups" | sed -n '/^name$/{n;p;}'); do
        state=$(sentinel master "$group" && sentinel sentinels "$group") || exit
        echo "$state" | awk -v group="$group" '
          NF { key = $0; getline; f[key] = $0 }
          key == "last-hello-message" { if (f["flags"] ~ /s_down|disconnected/ || f["last-ok-ping-reply"] > 5000) down = down " " f["ip"] ":" f["port"]; else up++ }
          END {
            if (!down || up >= f["quorum"] && up > (f["num-other-sentinels"] + 1) / 2) exit
            print "too few sentinels would be left to fail over " group "; no answer from" down ": start it, or forget it with SENTINEL RESET on each sentinel"
            exit 1
          }' || exit
      done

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
    backup: redis-cli $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" --rdb "$THESEUS_BACKUP/dump.rdb"

    # Proves on every host, before anything stops, what the hand-over and a rollback need. An
    # instance that is down or out of sync is left to healthy.
    check: |
      cli() { timeout 5 redis-cli -e $CLI_OPTIONS "$@"; }
      redis() { cli -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" "$@"; }
      sentinel() (
        unset REDISCLI_AUTH; [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
        cli -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" sentinel "$@" 2>&1
      )
      field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
      refuse() { echo "$*" >&2; exit 1; }
      group=${MASTER_NAME:-mymaster} env=$THESEUS_SERVICE.env
      setting() { redis "${CONFIG_COMMAND:-config}" get "$1" | sed -n 2p; }

      "$THESEUS_NEW/usr/bin/redis-server" --version >/dev/null || exit
      info=$(redis info) || exit 0
      [ "$(field cluster_enabled "$info")" != 1 ] || refuse "this recipe is for Sentinel, and this instance is in cluster mode: write a manifest for that"
      address=$(sentinel get-master-addr-by-name "$group") || refuse "Sentinel: $address: set SENTINEL_HOST, SENTINEL_PORT and SENTINEL_PASSWORD in $env"
      [ -n "$address" ] || refuse "Sentinel has no group $group: set MASTER_NAME in $env to one of" $(sentinel masters | sed -n '/^name$/{n;p;}')

      # Redis checks the name of a queued command and the user's rights, and runs nothing.
      redis multi >/dev/null || refuse "MULTI is not allowed: allow it, as Sentinel needs it too"
      for command in "client pause 0 write" "client unpause" "client kill type normal" "replicaof no one" "${CONFIG_COMMAND:-config} get save"; do
        printf '%s\n' multi "$command" discard | redis 2>&1 | grep -qx QUEUED ||
          refuse "the hand-over needs '$command', which is renamed or denied: allow it; for a renamed CONFIG set CONFIG_COMMAND in $env"
      done
      for command in failover reset; do
        case $(sentinel $command "no such group") in NOPERM*) refuse "the hand-over needs 'sentinel $command': allow it in Sentinel's ACL" ;; esac
      done
      conf=$(field config_file "$info") dir=$(setting dir)
      [ -w "$conf" ] && [ -w "${conf%/*}" ] || refuse "Redis must keep its role across a restart: let $(id -un) write its configuration file '$conf' and that directory"
      [ "$conf" -ef "${REDIS_CONF:-/etc/redis/redis.conf}" ] && [ "$dir" -ef "${REDIS_DIR:-/var/lib/redis}" ] ||
        refuse "a rollback needs this instance's files: set REDIS_CONF=$conf and REDIS_DIR=$dir in $env"

      [ "$(field master_link_status "$info")" != down ] || exit 0
      set -- $address
      primary=$(cli -h "$1" -p "$2" info replication) || refuse "cannot ask $1:$2, the primary of $group: check MASTER_NAME in $env, and that all instances take the same login"
      [ "$(field role "$primary") $(field master_replid "$primary")" = "master $(field master_replid "$info")" ] ||
        refuse "Sentinel's group $group at $1:$2 is not this instance's: set MASTER_NAME in $env to one of" $(sentinel masters | sed -n '/^name$/{n;p;}')
      (
        user=$(setting masteruser) password=$(setting masterauth)
        unset REDISCLI_AUTH; [ -z "$password" ] || export REDISCLI_AUTH="$password"
        cli -h "$1" -p "$2" --user "${user:-default}" ping 2>&1 | grep -qx PONG
      ) || refuse "this instance could not log in as a replica: set masterauth (and masteruser) in $conf and with CONFIG SET"
      sentinel replicas "$group" | sed -n '/^slave-priority$/{n;p;}' | grep -qv '^0$' ||
        refuse "Sentinel knows no replica of $group that it may promote: start one, with a replica-priority above 0"

    # The primary must keep its min-replicas-to-write, also after a hand-over, and Sentinel a replica
    # to promote. The only replica of a group may stop, unless Sentinel misses another one.
    safe-to-stop: |
      [ "$ALLOW_OUTAGE" != yes ] || exit 0
      cli() { timeout 5 redis-cli -e $CLI_OPTIONS "$@"; }
      redis() { cli -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" "$@"; }
      sentinel() (
        unset REDISCLI_AUTH; [ -z "$SENTINEL_PASSWORD" ] || export REDISCLI_AUTH="$SENTINEL_PASSWORD"
        cli -h "${SENTINEL_HOST:-127.0.0.1}" -p "${SENTINEL_PORT:-26379}" sentinel "$@" 2>&1
      )
      field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
      refuse() { echo "$*" >&2; exit 1; }
      group=${MASTER_NAME:-mymaster} env=$THESEUS_SERVICE.env

      info=$(redis info) || exit
      address=$(sentinel get-master-addr-by-name "$group") && replicas=$(sentinel replicas "$group") || refuse "Sentinel does not answer for the group $group: start it, or correct $env"
      set -- $address
      primary=$(cli -h "$1" -p "$2" info replication) && [ "$(field master_replid "$primary")" = "$(field master_replid "$info")" ] ||
        refuse "$1:$2, the primary of $group, is down or not this instance's: wait for the failover, or correct MASTER_NAME in $env"
      role=$(field role "$info") good=$(field min_slaves_good_slaves "$primary")
      [ -n "$good" ] || good=$(field connected_slaves "$primary")
      # This instance's own setting counts too, because any instance may become the primary.
      for needed in "$(cli -h "$1" -p "$2" "${CONFIG_COMMAND:-config}" get min-replicas-to-write)" "$(redis "${CONFIG_COMMAND:-config}" get min-replicas-to-write)"; do
        [ -n "$needed" ] || refuse "cannot read min-replicas-to-write: allow CONFIG GET, or set CONFIG_COMMAND in $env"
        needed=${needed##*[!0-9]}
        [ "$needed" = 0 ] || [ "$good" -gt "$needed" ] ||
          refuse "min-replicas-to-write is $needed, and the primary has $good good replica(s): add one, lower the setting, or accept refused writes with ALLOW_OUTAGE=yes in $env"
      done
      [ "$role" != master ] || why=$(sentinel ckquorum "$group") || refuse "Sentinel cannot fail over: $why: start the other sentinels"
      echo "$replicas" | awk -v role="$role" -v self="$(field run_id "$info")" '
        NF { key = $0; getline; f[key] = $0 }
        key == "slave-priority" && f["runid"] != self {
          if (f["flags"] != "slave" || f["last-ok-ping-reply"] > 5000 || f["master-link-status"] != "ok") down = down " " f["name"]; else if (f[key] > 0) spare++
        }
        END {
          if (spare || role != "master" && !down) exit
          print "Sentinel would have no replica to promote" (down ? "; down or out of sync:" down : "") ": start one with a replica-priority above 0, or forget a removed one with SENTINEL RESET"
          exit 1
        }'

    # The instance must come back in its role, also if a tool has reset its file since a failover.
    # A primary without persistence would restart empty, and empty its replicas: where no hand-over
    # comes first, a save point that is never reached makes it save when it stops.
    drain: |
      redis() { redis-cli -e $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" "$@"; }
      state=$(redis role && redis "${CONFIG_COMMAND:-config}" get appendonly && redis "${CONFIG_COMMAND:-config}" get save) || exit
      set -- $state; [ "$1" = slave ] || set -- master no one
      conf=${REDIS_CONF:-/etc/redis/redis.conf}
      noted=$(awk 'BEGIN { of = "no one" } tolower($1) ~ /^(replicaof|slaveof)$/ { of = $2 " " $3 } END { print of }' "$conf") || exit
      [ "$noted" = "$2 $3" ] || printf '\nreplicaof %s %s\n' "$2" "$3" >> "$conf" || exit
      case $(echo $state) in master*" appendonly no save") redis "${CONFIG_COMMAND:-config}" set save "2000000000 1" ;; esac
    undrain: |
      config() { redis-cli -e $CLI_OPTIONS -h "${REDIS_HOST:-127.0.0.1}" -p "${REDIS_PORT:-6379}" "${CONFIG_COMMAND:-config}" "$@"; }
      save=$(config get save) || exit
      [ "$(echo $save)" != "save 2000000000 1" ] || config set save ""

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
      listed() { has "$(sentinel master; sentinel replicas)" "runid $self "; }
      # A former replica of this instance has its replication ID as the second one.
      promoted() {
        set -- $(sentinel get-master-addr-by-name); host=$1 port=$2
        info=$(primary info 2>&1) && [ "$(echo "$info" | field role)" = master ] || return
        [ "$(echo "$info" | field run_id)" != "$self" ] || { address="ip=$host,port=$port"; return 1; }
        [ "$(echo "$info" | field master_replid2)" = "$history" ]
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
      # A replica reports its offset only once a second. Asking it shortens the pause.
      applied() (
        host=${1#ip=} port=${1#*port=}; host=${host%%,*} port=${port%%,*}
        info=$(primary info replication 2>&1) && [ "$(echo "$info" | field master_replid)" = "$history" ] || return
        offset=$(echo "$info" | field slave_repl_offset); [ "${offset:--1}" -ge "$written" ]
      )
      caught_up() {
        info=$(redis info replication) && has "$info" state=online || return
        for one in $(echo "$info" | field 'slave[0-9]*'); do
          offset=${one#*offset=}
          [ "${offset%%,*}" -ge "$written" ] || applied "$one" || return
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
      history=$(echo "$info" | field master_replid) conf=$(echo "$info" | field config_file)
      within 15 listed || { echo "Sentinel does not list this instance in the group ${MASTER_NAME:-mymaster}: correct MASTER_NAME and SENTINEL_* in $THESEUS_SERVICE.env"; exit 1; }
      until promoted; do
        ! has "$(redis info replication)" role:slave || exit 0
        [ "$replicas" -gt 0 ] || { echo "no replica is online"; exit 1; }
        [ "$(date +%s)" -lt $limit ] || { echo "no failover within 120s: $why"; exit 1; }
        if ready; then attempt; else sleep 0.5; fi
      done
      # CONFIG REWRITE would undo the edits in the file that a restart is meant to apply.
      printf '\nreplicaof %s %s\n' "$host" "$port" >> "$conf"; noted=$?
      redis replicaof "$host" "$port" && redis client kill type normal && redis client unpause && [ $noted = 0 ] && sync "$conf" || exit
      ! has "$(redis "${CONFIG_COMMAND:-config}" get save)" "save 2000000000 1" || redis "${CONFIG_COMMAND:-config}" set save "" || exit
      # This instance is not waited for: it may be unable to read the data of a newer primary.
      within 120 followed || { echo "not all replicas follow $host:$port after 120s"; exit 1; }

    # A replica sets files aside that Debian's version cannot read, and syncs again. Nothing is deleted.
    before-rollback: |
      primary=$(awk 'tolower($1) ~ /^(replicaof|slaveof)$/ { host = tolower($2) } END { print host }' "${REDIS_CONF:-/etc/redis/redis.conf}") || exit
      case $primary in "" | no) exit 0 ;; esac
      command -v redis-check-rdb >/dev/null || { echo "redis-check-rdb is missing: install redis-tools"; exit 1; }
      cd "${REDIS_DIR:-/var/lib/redis}" || exit
      for file in *.rdb appendonlydir/*.rdb; do
        [ ! -e "$file" ] || redis-check-rdb "$file" >/dev/null ||
          mv -T "${file%%/*}" "${file%%/*}.$THESEUS_VERSION.$(date +%s)" || exit
      done
