//go:build thorough

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/theseusd/theseus/model"
)

// productionRedis has two groups under one Sentinel, in template units, with TLS only. The group orders has ACL
// users, of which the host holds only hashes. The group sessions has requirepass, and a renamed CONFIG.
const productionRedis = `systemctl mask redis-server redis-sentinel; cd /etc/redis
cat > common.inc <<END
bind $IP
port 0
tls-cert-file /etc/redis/host.pem
tls-key-file /etc/redis/host.key
tls-ca-cert-file /etc/redis/ca.pem
tls-replication yes
dir /var/lib/redis
END
server() {
	printf '%s\n' 'include /etc/redis/common.inc' "tls-port $2" "dbfilename $1.rdb" "appendfilename $1.aof" 'repl-diskless-sync-delay 0' "${@:3}" > redis-$1.conf
	[ $NAME = n1 ] || echo replicaof 192.0.2.1 $2 >> redis-$1.conf
}
server orders 7001 'appendonly yes' 'aclfile /etc/redis/orders.acl' 'masteruser copier' 'masterauth S3cret-copier' 'min-replicas-to-write 1' 'min-replicas-max-lag 60'
server sessions 7002 'requirepass S3cret-sessions' 'masterauth S3cret-sessions' 'rename-command CONFIG hidden'
user() { echo "user $1 on #$(printf S3cret-$1 | sha256sum | cut -d ' ' -f 1) $2"; }
{
	echo user default off; user admin '~* &* +@all'; user shop '~* +@all -@dangerous'; user copier '+psync +replconf +ping'
	user watcher 'allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill'
} > orders.acl
cat > sentinel-shop.conf <<END
include /etc/redis/common.inc
tls-port 27000
requirepass S3cret-sentinel
sentinel monitor sessions 192.0.2.1 7002 2
sentinel auth-pass sessions S3cret-sessions
sentinel rename-command sessions CONFIG hidden
sentinel down-after-milliseconds sessions 300000
sentinel monitor orders 192.0.2.1 7001 2
sentinel auth-user orders watcher
sentinel auth-pass orders S3cret-watcher
sentinel down-after-milliseconds orders 300000
END
chown redis *; chmod 600 *; systemctl enable --now redis-server@{orders,sessions} redis-sentinel@shop`

const productionRedisCLI = "redis-cli -e --no-auth-warning --tls --cacert /share/pki/ca.pem --cert /share/pki/client.pem --key /share/pki/client.key -h $(cat /etc/hostname) "

func TestProduction_Redis(t *testing.T) {
	t.Parallel()
	const service, unit, sentinel, sentinelUnit = "redis-server-orders", "redis-server@orders", "redis-sentinel-shop", "redis-sentinel@shop"
	l := newProductionLab(t, nil, []string{"redis-server", "redis-sentinel", "redis-tools"})
	l.setUp(giveCertificates("/etc/redis", "redis") + productionRedis)
	l.awaitAll(productionRedisCLI + "-p 27000 -a S3cret-sentinel info sentinel | grep -c status=ok.*slaves=2,sentinels=3 | grep -x 2")

	l.wantRegisterAsks("set REDIS_USER and REDISCLI_AUTH", "/etc/theseus/services/redis-server-orders.env")
	l.writeEnv(service, "REDIS_USER=admin", "REDISCLI_AUTH=S3cret-admin")
	l.register(service, "redis-server-sessions", sentinel)
	wantSameCluster := l.wantCluster(service, `orders@192.0.2.1:7001`)
	wantSameSentinels := l.wantCluster(sentinel, `orders@192.0.2.1:7001`)
	l.wantCluster("redis-server-sessions", `sessions@192.0.2.1:7002`)
	out := l.on(l.Hosts[0], "theseus service test redis-server-sessions -o table")
	t.Log(out)
	wantWords(t, out, "REDIS_HOST=192.0.2.1 from /etc/redis/common.inc", "REDISCLI_AUTH from /etc/redis/redis-sessions.conf")

	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "orders", SentinelAddrs: l.Addresses("27000"), SentinelPassword: "S3cret-sentinel", Username: "shop", Password: "S3cret-shop", ReadTimeout: time.Minute,
		Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := l.Dial(ctx, network, address)
			config := l.clientTLS()
			config.ServerName, _, _ = net.SplitHostPort(address)
			return tls.Client(conn, config), err
		},
	})
	defer client.Close()
	traffic := startTraffic(t, func(key int) error { return client.Set(t.Context(), fmt.Sprint(key), "x", 0).Err() })
	l.restart(sentinel, sentinelUnit)
	l.restart(service, unit)
	l.patch(unit)
	wantSameCluster()
	wantSameSentinels()
	l.wantWrites(traffic, productionRedisCLI+"-p 7001 --user admin -a S3cret-admin keys '*'")
	l.setUp("if grep -r 'priority 1000000' /etc/redis; then exit 1; fi")

	hosts := l.awaitHosts(func(all []model.Host) bool {
		return slices.ContainsFunc(all, func(h model.Host) bool { return slices.Contains(h.Leads, service) })
	})
	replica := l.host(hosts[slices.IndexFunc(hosts, func(h model.Host) bool { return !slices.Contains(h.Leads, service) })].Name)
	l.wantUnknownPeerCounted(replica, service, unit, "the primary has 1 good replica")
	l.wantUnknownPeerCounted(replica, sentinel, sentinelUnit, "too few sentinels would be left")
}
