# etcd from Debian 12. The hosts need etcd-server and etcd-client.
#
#   apt-get download etcd-server etcd-client     # beside this file; then set version below
#   theseus package build etcd.yaml --key KEY -o etcd.zip
#
# /etc/theseus/services/etcd.env on each host may set:
#   URL=http://127.0.0.1:2379     this host's member, not another one or a proxy
#   ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY, ETCDCTL_USER, ETCDCTL_PASSWORD     for TLS and a login
#   MEMBER_NAME=      this host's member, if its peer URL is not an address of the host (NAT)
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

running-version: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  status=$(etcdctl -w fields endpoint status) && echo "$status" | awk -F '"' '$2 == "Version" { print $4 }'
# A learner serves no health request, and is healthy while it has a leader.
healthy: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  etcdctl endpoint health || etcdctl -w fields --dial-timeout 1s --command-timeout 1s endpoint status 2>/dev/null |
    awk -F '[" :]+' '{ f[$2] = $3 } END { exit !(f["IsLearner"] == "true" && f["Leader"] != 0) }'
leader: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  etcdctl -w fields endpoint status | awk -F '[" :]+' '{ f[$2] = $3 "" } END { exit !(NR && f["Leader"] == f["MemberID"]) }'
backup: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  etcdctl snapshot save "$THESEUS_BACKUP/etcd.db"

# The probes say nothing about this host unless its own member answers them. A member that is
# down is left to healthy, and a learner does not list the members.
check: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  field() { awk -F '"' -v key="$1" '$2 == key { sub(/^[^:]*: /, ""); gsub(/"/, ""); print }'; }
  "$THESEUS_NEW/usr/bin/etcd" --version >/dev/null || exit
  status=$(etcdctl -w fields endpoint status) && [ "$(echo "$status" | field IsLearner)" != true ] || exit 0
  members=$(etcdctl -w fields member list) || exit
  member=$(echo "$members" | sed -n "/^\"ID\" : $(echo "$status" | field MemberID)\$/,/^\$/p")
  name=$(echo "$member" | field Name)
  if [ -n "$MEMBER_NAME" ]; then
    [ "$name" != "$MEMBER_NAME" ] || exit 0
  else
    for host in $(echo "$member" | field PeerURL | sed -E 's|^.*//\[?||; s|\]?:[0-9]+/?$||'); do
      for address in "$host" $(getent ahosts "$host" | cut -d ' ' -f 1); do
        case $address in 127.* | ::1) exit 0 ;; esac
        case " $(hostname -I) " in *" $address "*) exit 0 ;; esac
      done
    done
  fi
  echo "URL leads to the member '$name', which does not seem to be this host's: set URL in $THESEUS_SERVICE.env to this host's member, or MEMBER_NAME if it is that" >&2
  exit 1

# Asks etcd for its voters, and each of the others whether it is healthy. A client URL such as
# localhost leads elsewhere, so the answer must have the voter's ID. If none of its URLs gives one,
# it counts while this member is connected to it; only that question needs curl.
safe-to-stop: |
  [ "$ALLOW_OUTAGE" != yes ] || exit 0
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  field() { awk -F '"' -v key="$1" '$2 == key { sub(/^[^:]*: /, ""); gsub(/"/, ""); print }'; }
  refuse() { echo "$*" >&2; exit 1; }
  connected() {
    command -v curl >/dev/null && curl -fsS --noproxy '*' --max-time 5 ${ETCDCTL_CACERT:+--cacert "$ETCDCTL_CACERT"} ${ETCDCTL_CERT:+--cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY"} \
      "${URL:-http://127.0.0.1:2379}/metrics" | grep -q "^etcd_network_active_peers{.*Remote=\"$(printf %x "$1")\".*} 1"
  }
  healthy() {
    for ETCDCTL_ENDPOINTS in $2; do
      [ "$(etcdctl -w fields --dial-timeout 1s --command-timeout 1s endpoint status | field MemberID)" != "$1" ] || { etcdctl endpoint health; return; }
    done >/dev/null 2>&1
    connected "$1"
  }

  status=$(etcdctl -w fields endpoint status) && self=$(echo "$status" | field MemberID) || exit
  [ "$(echo "$status" | field IsLearner)" != true ] || exit 0
  alarms=$(etcdctl alarm list) && members=$(etcdctl -w fields member list) || exit
  [ -z "$alarms" ] || refuse "etcd has an alarm ($alarms): remove its cause, then run 'etcdctl alarm disarm'"
  voters=$(echo "$members" | awk -F '"' '
    $2 == "ID" { id = substr($3, 4); urls[id] = "" }
    $2 == "ClientURL" || $2 == "PeerURL" { urls[id] = $4 " " urls[id] }
    $2 == "IsLearner" && $3 ~ /true/ { delete urls[id] }
    END { for (id in urls) print id, urls[id] }')
  total=$(echo "$voters" | grep -c .)
  [ "$total" -gt 2 ] || refuse "with $total voter(s), etcd has no quorum while one restarts: add voters, or accept that with ALLOW_OUTAGE=yes in $THESEUS_SERVICE.env on each host"
  down=$(echo "$voters" | grep -vw "^$self" | while read -r id urls; do
    healthy "$id" "$urls" || printf '%x (%s)\n' "$id" "${urls%% *}" &
  done)
  left=$((total - 1 - $(echo "$down" | grep -c .)))
  [ $left -gt $((total / 2)) ] ||
    refuse "only $left of $total voters would be left; not healthy: member $down: start it, or remove it from etcd"

# Tries the healthy voters, first those at THESEUS_SUCCESSORS. A voter that does not answer comes
# last, because its URLs may not be valid on this host. A single voter has nothing to do.
hand-over: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="${URL:-http://127.0.0.1:2379}"
  field() { awk -F '"' -v key="$1" '$2 == key { sub(/^[^:]*: /, ""); gsub(/"/, ""); print }'; }
  healthy() {
    for ETCDCTL_ENDPOINTS in $2; do
      [ "$(etcdctl -w fields --dial-timeout 1s --command-timeout 1s endpoint status | field MemberID)" != "$1" ] || { etcdctl endpoint health; return; }
    done >/dev/null 2>&1
    false
  }
  position() {
    addresses=$(printf '%s\n' $1 | sed -E 's|^.*//\[?||; s|\]?:[0-9]+/?$||' | sort -u | while read -r host; do echo "$host"; getent ahosts "$host" | cut -d ' ' -f 1; done)
    n=0
    for successor in $THESEUS_SUCCESSORS; do
      ! echo "$addresses" | grep -qxF "$successor" || break
      n=$((n + 1))
    done
    echo $n
  }
  # In older versions of etcdctl, move-leader refuses options from the environment.
  move() {
    said=$(etcdctl move-leader "$1" 2>&1) && return
    case $said in *"conflicting environment variable"*) ;; *) echo "$said" >&2; return 1 ;; esac
    password=${ETCDCTL_PASSWORD:-${ETCDCTL_USER#*:}}
    printf '%s\n' "$password" "$password" | env -i PATH="$PATH" ETCDCTL_API=3 etcdctl --endpoints "$ETCDCTL_ENDPOINTS" ${ETCDCTL_USER:+--user "${ETCDCTL_USER%%:*}"} \
      ${ETCDCTL_CACERT:+--cacert "$ETCDCTL_CACERT"} ${ETCDCTL_CERT:+--cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY"} move-leader "$1"
  }
  exit_unless_leader() {
    status=$(etcdctl -w fields endpoint status) && self=$(echo "$status" | field MemberID) || exit
    [ "$(echo "$status" | field Leader)" = "$self" ] || exit 0
  }

  exit_unless_leader
  members=$(etcdctl -w fields member list) || exit
  others=$(echo "$members" | awk -F '"' '
    $2 == "ID" { id = substr($3, 4); urls[id] = "" }
    $2 == "ClientURL" || $2 == "PeerURL" { urls[id] = $4 " " urls[id] }
    $2 == "IsLearner" && $3 ~ /true/ { delete urls[id] }
    END { for (id in urls) print id, urls[id] }' | grep -vw "^$self" | while read -r id urls; do
    { healthy "$id" "$urls" && down=0 || down=1; printf '%s %s %x\n' $down "$(position "$urls")" "$id"; } &
  done | sort -k 1,1n -k 2,2n | cut -d ' ' -f 3)
  [ -n "$others" ] || exit 0
  for id in $others; do
    move "$id" && exit
    exit_unless_leader
  done
  echo "no other voter took the leadership: check them with 'etcdctl endpoint health --cluster'" >&2
  exit 1
