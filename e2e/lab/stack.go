package lab

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Stack is Debian's etcd, Redis with Sentinel, and nginx on each of three hosts. nginx balances requests to etcd
// on port 8080. The hosts have the oldest builds of StackPatch, and their apt source offers the newest.
type Stack struct {
	*Network
	DebianPatch
	Apt *Repository
}

// StackPatch names the packages of Debian that a Stack has updates for. The Stack also has an update of one
// other package, which asks for a reboot.
var StackPatch = []string{OnDebian("libssl3", "libssl3t64"), "redis-server", "redis-sentinel", "redis-tools", "nginx", "nginx-common"}

// StackOptions are the settings in which tests and benchmarks differ.
type StackOptions struct {
	Election  time.Duration // etcd's election timeout
	DownAfter time.Duration // how long Sentinel waits for a primary
	Packages  []string      // further packages to install
}

const etcdSettings = `cat > /etc/default/etcd <<END
ETCD_NAME=$NAME
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_ADVERTISE_CLIENT_URLS=http://$IP:2379
ETCD_LISTEN_PEER_URLS=http://$IP:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$NAME:2380
ETCD_INITIAL_CLUSTER=%s
ETCD_ELECTION_TIMEOUT=%d
END
`

// EtcdSettings returns a script for Each that makes Debian's etcd on these hosts one cluster.
func (n *Network) EtcdSettings(election time.Duration) string {
	var peers []string
	for _, h := range n.Hosts {
		peers = append(peers, h.Name+"=http://"+h.Name+":2380")
	}
	return fmt.Sprintf(etcdSettings, strings.Join(peers, ","), election.Milliseconds())
}

// The services listen on all addresses, so the recipes need no env files.
const stackInstall = `sed -i "/^sentinel monitor/s/127.0.0.1/$PRIMARY/" /etc/redis/sentinel.conf
printf '%s\n' 'bind 0.0.0.0' 'protected-mode no' | tee -a /etc/redis/redis.conf >> /etc/redis/sentinel.conf
echo "sentinel down-after-milliseconds mymaster $DOWN_AFTER" >> /etc/redis/sentinel.conf
echo 'repl-diskless-sync-delay 0' >> /etc/redis/redis.conf
[ $IP = $PRIMARY ] || echo "replicaof $PRIMARY 6379" >> /etc/redis/redis.conf
cat > /etc/nginx/conf.d/etcd.conf <<END
upstream etcd { $(printf 'server %s; ' $ETCD) }
server {
	listen 8080;
	location / { proxy_pass http://etcd; }
	location = /ready { if (-f /var/lib/nginx/drained) { return 503; } return 200; }
}
END
systemctl daemon-reload; systemctl start --no-block etcd redis-server nginx`

// StackHealthy is a script that succeeds if the services of a host are healthy.
const StackHealthy = `etcdctl endpoint health && redis-cli info replication | grep -E 'role:master|master_link_status:up' && redis-cli -e -p 26379 sentinel ckquorum mymaster && curl -fsS http://127.0.0.1:8080/ready`

// redisReplicates is a script that succeeds on a connected replica, and on a primary with both replicas.
const redisReplicates = "redis-cli info replication | grep -E 'connected_slaves:2|master_link_status:up'"

// StackLeads holds, for each unit with a leader, a script that succeeds on the leader's host.
var StackLeads = map[string]string{
	"etcd":         "curl -fsS http://127.0.0.1:2379/metrics | grep -x 'etcd_server_is_leader 1'",
	"redis-server": "redis-cli role | grep -x master",
}

// InstallStack installs and starts a Stack, with the primary of Redis on the second host. root is the directory that was passed
// to BootNetwork.
func (n *Network) InstallStack(ctx context.Context, root string, o StackOptions) (s *Stack, err error) {
	apt := n.NewRepository()
	s = &Stack{Network: n, Apt: apt}
	if _, err := (Deb{Name: "needs-reboot", Version: "1"}).Build(ctx, n.Shared+"/debs/oldest"); err != nil {
		return nil, err
	}
	if s.DebianPatch, err = n.InstallDebian(ctx, root, apt, append(o.Packages, "etcd-server", "etcd-client", "curl"), StackPatch); err != nil {
		return nil, err
	}
	if err := apt.Publish(ctx, Deb{Name: "needs-reboot", Version: "2", Files: map[string]string{"/DEBIAN/postinst": "#!/bin/sh\ntouch /run/reboot-required\n"}}); err != nil {
		return nil, err
	}
	etcd := strings.Join(n.Addresses("2379"), " ")
	variables := fmt.Sprintf("PRIMARY=%s DOWN_AFTER=%d ETCD=%q\n", n.Hosts[1].IP, o.DownAfter.Milliseconds(), etcd)
	if err := n.Each(ctx, variables+n.EtcdSettings(o.Election)+stackInstall); err != nil {
		return nil, err
	}
	// Sentinel looks for new replicas only every 10 s.
	if err := s.awaitEach(ctx, redisReplicates); err != nil {
		return nil, err
	}
	if err := n.Each(ctx, "systemctl start redis-sentinel"); err != nil {
		return nil, err
	}
	return s, s.AwaitHealthy(ctx)
}

// AwaitHealthy waits until all services are healthy, Redis has one primary, and every Sentinel knows all instances.
// A primary that was rebooted without a hand-over returns as a second primary, until Sentinel demotes it.
func (s *Stack) AwaitHealthy(ctx context.Context) error {
	return s.awaitEach(ctx, StackHealthy+" && "+redisReplicates+" && redis-cli -p 26379 info sentinel | grep status=ok.*slaves=2,sentinels=3")
}

// Downgrade installs the oldest builds again, and restarts nothing.
func (s *Stack) Downgrade(ctx context.Context) error {
	return s.Each(ctx, withoutStart+"dpkg --install /share/debs/oldest/*.deb; rm -f /var/lib/apt/lists/_*")
}

// CheckPatched returns an error unless every host has the newest builds and needs no reboot.
func (s *Stack) CheckPatched(ctx context.Context) error {
	return s.Each(ctx, s.Installed()+"; dpkg-query --show needs-reboot | grep '\\s2$'; test ! -e /run/reboot-required")
}

// Lost returns the acknowledged writes to etcd and Redis that are missing on some host. Stop both clients
// first.
func (s *Stack) Lost(ctx context.Context, etcd, redis *Traffic) (lost []string, err error) {
	// Write one last key: a replica that has it also has all earlier keys.
	last := fmt.Sprint(time.Now().UnixNano())
	if err := s.awaitEach(ctx, "redis-cli set last "+last+"; redis-cli get last | grep -x "+last); err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, h := range s.Hosts {
		for _, c := range []struct {
			*Traffic
			service, list string
		}{{etcd, "etcd", "etcdctl --command-timeout 1m get --prefix --keys-only ''"}, {redis, "redis", "redis-cli keys '*'"}} {
			keys, err := h.Run(ctx, c.list)
			if err != nil {
				return nil, err
			}
			for _, key := range c.Lost(keys) {
				if key = c.service + " " + key; !seen[key] {
					seen[key], lost = true, append(lost, key)
				}
			}
		}
	}
	return lost, nil
}
