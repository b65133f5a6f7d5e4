//go:build thorough

package e2e

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model/manifest"
)

// The machines share one network, so each instance also connects from its own address. A ping during a
// failover forces a full sync, which 7.0 cannot load from 7.2. The short ping period here makes that the
// usual case.
const redisSetup = `
sed -i '/^sentinel monitor/s/127.0.0.1/'$NET.1/ /etc/redis/sentinel.conf
printf '%s\n' "bind $IP" "bind-source-addr $IP" 'protected-mode no' | tee -a /etc/redis/redis.conf >> /etc/redis/sentinel.conf
printf '%s\n' 'repl-diskless-sync-delay 0' 'repl-ping-replica-period 1' >> /etc/redis/redis.conf
[ $NAME = n1 ] || echo "replicaof $NET.1 6379" >> /etc/redis/redis.conf
printf '%s\n' REDIS_HOST=$IP SENTINEL_HOST=$IP | tee /etc/theseus/services/redis.env > /etc/theseus/services/redis-sentinel.env
units redis-server.service redis-sentinel.service
watch redis-server "redis-cli -h $IP role | grep -qx master"; watch redis-sentinel false
systemctl start redis-server
await "redis-cli -h $IP info | grep -E 'role:master|master_link_status:up'"`

const (
	redisRole = "redis-cli -h $IP role | sed -n 1p"
	// The script writes one more key through the primary. Once a replica has that key, it has all earlier
	// ones.
	redisKeys = `redis-cli -h $(redis-cli -h $IP -p 26379 sentinel get-master-addr-by-name mymaster | sed -n 1p) set last $NAME > /dev/null
		await "redis-cli -h $IP get last | grep -x $NAME"; redis-cli -h $IP keys '*'`
)

func writeRedis(f *fleet) *lab.Traffic {
	return startTraffic(f.t, lab.RedisWriter(new(net.Dialer).DialContext, f.addresses("26379")))
}

func startRedis(f *fleet) {
	f.each(redisSetup)
	f.each("systemctl start redis-sentinel")
	f.each(`await "redis-cli -h $IP -p 26379 info | grep slaves=2,sentinels=3"; rm *.events`)
	f.t.Cleanup(func() {
		for _, h := range f.hosts {
			if f.t.Failed() {
				out, err := h.m.Output(context.Background(), "tail", "-n", "60", "/var/log/redis/redis-sentinel.log", "/var/log/redis/redis-server.log")
				f.t.Log(h.name, out, err)
			}
		}
	})
}

// wantRedisTurns checks that every Sentinel and every instance stopped once, none of them as the
// primary, and that the host that was the primary before went last.
func wantRedisTurns(f *fleet, roles []string) {
	f.t.Helper()
	f.wantTurns("redis-sentinel", "000")
	if order, primary := f.wantTurns("redis-server", "000"), f.hosts[slices.Index(roles, "master")].name; order[2] != primary {
		f.t.Fatalf("the instances stopped in the order %q, and the primary was on %s", order, primary)
	}
}

func TestService_Redis(t *testing.T) {
	t.Parallel()
	debs := fromDebian(t, "redis-tools", "redis-server", "redis-sentinel")
	f := bootFleet(t, "127.28.4", debs.oldest)
	baseline := f.each("echo >> /usr/bin/redis-check-rdb; sha256sum < /usr/bin/redis-server")[0] // Debian may offer only one build
	startRedis(f)
	writes := writeRedis(f)
	f.adopt("redis", setVersion(debs.to), debs.newest, "redis-server", "redis-sentinel")
	sums := runningSum("redis-server") + "; " + runningSum("redis-sentinel")
	packaged := f.packagedSum("redis-tools", "/usr/bin/redis-check-rdb")

	roles := f.each(redisRole)
	f.timed("theseus system upgrade service.zip --probation 1s --soak 1h")
	f.want(sums, packaged+"\n"+packaged)
	wantRedisTurns(f, roles)

	roles = f.each(redisRole)
	f.timed("theseus system upgrade rollback")
	f.want(sums, baseline+"\n"+baseline)
	wantRedisTurns(f, roles)
	f.wantWrites(writes, redisKeys)
}

// The upgrade goes from Debian's Redis 7.0 to conda-forge's 7.2, whose files 7.0 cannot read.
func TestService_RedisOneWay(t *testing.T) {
	t.Parallel()
	debs, next := fromDebian(t, "redis-tools", "redis-server", "redis-sentinel"), fromCondaForge(t, "redis-server=7.2")
	f := bootFleet(t, "127.28.8", debs.newest)
	// Override the units, because conda-forge's build cannot notify systemd.
	f.each(`for unit in server sentinel; do mkdir /run/units/redis-$unit.service.d; printf '[Service]\nType=exec\n' > /run/units/redis-$unit.service.d/type.conf; done`)
	baseline := f.each("sha256sum < /usr/bin/redis-server")[0]
	startRedis(f)
	writes := writeRedis(f)
	f.hosts[0].give("next", next+"/redis-server", next+"/redis-cli")
	version, packaged := f.hosts[0].run("next/redis-cli --version | cut -d ' ' -f 2"), f.hosts[0].run("sha256sum < next/redis-server")
	f.adopt("redis", setVersion(version)+`s/# from:/from:/; s/# rollback:/rollback:/
		s|redis-tools_.*check-rdb$|next/redis-server|; s|redis-tools_.*deb$|next/redis-cli|`, nil, "redis-server", "redis-sentinel")
	sums := runningSum("redis-server") + "; " + runningSum("redis-sentinel")

	f.admin("theseus system upgrade stage service.zip > /dev/null; theseus system upgrade check -o table", "the soak comes before that step")
	f.atPoint()
	if order := f.wantTurns("redis-server", "00"); slices.Contains(order, "n1") {
		t.Fatalf("the primary was stopped before the soak: %q", order)
	}
	f.wantTurns("redis-sentinel", "000")
	f.timed("theseus system upgrade rollback")
	f.wantTurns("redis-server", "00")
	f.wantTurns("redis-sentinel", "000")
	f.want(sums, baseline+"\n"+baseline)
	f.hosts[1].run("ls /var/lib/redis/dump.rdb." + version + ".*") // the dump was set aside, not deleted

	roles := f.each(redisRole)
	f.atPoint()
	f.takeStep()
	wantRedisTurns(f, roles)
	f.wantRollbackRefused("redis", "lead")
	f.want(sums, packaged+"\n"+packaged)
	f.wantWrites(writes, redisKeys)
}

// A Sentinel that is in TILT mode, or whose failover hangs, must neither fail the hand-over nor
// keep writes paused.
func TestRecipe_RedisHandOverRetried(t *testing.T) {
	t.Parallel()
	// Each function sets up a fault before the hand-over, and returns the steps to take during the hand-over.
	for name, fault := range map[string]func(r recipeRedis) (during func()){
		"tilt": func(r recipeRedis) func() {
			r.sentinel.sh(fmt.Sprintf("kill -STOP %d; sleep 3; kill -CONT %[1]d", r.sentinelPID))
			r.sentinel.logs("+tilt")
			return func() {
				r.primary.sh("for i in 1 2 3 4 5; do sleep 1; " + redisCLI + "set key $i; done")
				r.sentinel.sh("! grep -e -tilt -e try-failover log")
			}
		},
		"hanging failover": func(r recipeRedis) func() {
			r.replica.sh(redisCLI + "acl setuser default -slaveof")
			return func() {
				r.sentinel.logs("+failover-state-wait-promotion")
				r.primary.sh(redisCLI + "set key 5") // this write blocks until the primary's pause of writes ends
				r.sentinel.sh("grep +reset-master log")
				r.replica.sh(redisCLI + "acl setuser default +slaveof")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRecipeRedis(t)
			during, ended := fault(r), make(chan error, 1)
			go func() {
				_, err := r.primary.run(manifest.HandOver)
				ended <- err
			}()
			during()
			check(t, <-ended)
			r.primary.fails(manifest.Leader, "")
			r.replica.succeeds(manifest.Leader)
			r.replica.sh(redisCLI + "get key | grep -x 5")
		})
	}
}
