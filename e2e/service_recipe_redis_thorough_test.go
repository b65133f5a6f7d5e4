//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/theseusd/theseus/model/manifest"
)

func TestRecipe_RedisPriorityZero(t *testing.T) {
	t.Parallel()
	r := startRecipeRedis(t)
	r.replica.sh(redisCLI + "config set replica-priority 0")
	r.primary.awaitFailure(manifest.Check, "replica-priority above 0")
	r.primary.awaitFailure(manifest.SafeToStop, "no replica to promote")
}

func TestRecipe_RedisClusterMode(t *testing.T) {
	t.Parallel()
	r := recipeRedis{env: []string{"REDIS_HOST=" + recipeHost, "REDISCLI_AUTH=d4t4"}}
	const node = "cluster-enabled yes\ncluster-port "
	port, bus := recipePort(t), recipePort(t)
	a, b := r.server(t, port, node+bus), r.server(t, recipePort(t), node+recipePort(t))
	a.awaitFailure(manifest.Check, "cluster mode")
	a.fails(manifest.Cluster, "joined no cluster")
	b.sh(redisCLI + "cluster meet $REDIS_HOST " + port + " " + bus)
	wantInCluster(min(a.sh(redisCLI+"cluster myid"), b.sh(redisCLI+"cluster myid")), a, b)
}

func TestRecipe_RedisNamesakes(t *testing.T) {
	t.Parallel()
	a, b := startRecipeRedis(t), startRecipeRedis(t)
	cluster := a.primary.succeeds(manifest.Cluster)
	if b.primary.succeeds(manifest.Cluster) == cluster || b.sentinel.succeeds(manifest.Cluster) == cluster {
		t.Errorf("both groups are %s", cluster)
	}
	a.sentinel.logs("+sentinel ")
	a.replica.stop()
	a.sentinel.stop()
	a.sentinel.startAsUnit(redisSentinel)
	wantInCluster(cluster, a.primary, a.sentinel)
	a.otherSentinel.stop()
	a.primary.fails(manifest.Cluster, "no answer has a majority of 2")
}

// addReplica starts a further replica, and waits until Sentinel knows its priority.
func (r recipeRedis) addReplica(t *testing.T, host, priority string) *recipeInstance {
	r.env = append(slices.Clip(r.env), "REDIS_HOST="+host)
	in := r.server(t, recipePort(t), follows(r.primary)+"\nreplica-priority "+priority)
	in.repeats(sentinelCLI + `replicas cache | tr '\n' ' ' | grep -P "port $REDIS_PORT runid \w{40} ((?!runid).)* master-link-status ok "`)
	return in
}

func TestRecipe_RedisFrozenReplica(t *testing.T) {
	t.Parallel()
	r := startRecipeRedis(t)
	r.primary.sh(redisCLI + "config set repl-timeout 3600")
	frozen := r.addReplica(t, recipeHost, "0")
	pid := frozen.sh(redisCLI + "info server | grep process_id | tr -dc 0-9")
	frozen.sh("kill -STOP " + pid)
	defer frozen.sh("kill -CONT " + pid)
	r.primary.sh(redisCLI + "set key value")
	r.primary.succeeds(manifest.SafeToStop)
	must[string](t)(r.primary.run(manifest.HandOver))
	r.replica.sh(redisCLI + "role | grep -x master;" + redisCLI + "get key | grep -x value")
}

// Sentinel alone would choose the replica that the hand-over is told to avoid.
func TestRecipe_RedisSuccessor(t *testing.T) {
	t.Parallel()
	const otherHost = "127.28.9.101"
	r := startRecipeRedis(t)
	done, waiting := r.addReplica(t, otherHost, "100"), r.replica
	if runID := redisCLI + "info server | grep run_id"; done.sh(runID) < waiting.sh(runID) {
		done, waiting = waiting, done
	}
	r.primary.with("THESEUS_SUCCESSORS=" + done.sh("echo $REDIS_HOST") + " " + waiting.sh("echo $REDIS_HOST")).succeeds(manifest.HandOver)
	done.sh(redisCLI + "role | grep -x master")
	waiting.sh(redisCLI + "config get replica-priority | grep -x 100; ! grep 1000000100 conf")
}

// The newer replica has the best priority, and its host is done.
func TestRecipe_RedisMixedSeries(t *testing.T) {
	t.Parallel()
	const otherHost = "127.28.9.102"
	r := startRecipeRedis(t)
	r.program = reachable(t, fromCondaForge(t, "valkey-server")) + "/valkey-server"
	if r.primary.sh("redis-cli --version | grep -c ' 7.0' || true") == "0" { // Valkey could not follow a later Redis
		r.program = reachable(t, fromCondaForge(t, "redis-server")) + "/redis-server"
	}
	newer := r.addReplica(t, otherHost, "1")
	r.replica.sh(redisCLI + "config set replica-priority 0")
	r.primary.awaitFailure(manifest.SafeToStop, "each possible successor is too new")
	r.primary.fails(manifest.HandOver, "could not follow "+otherHost)

	r.replica.sh(redisCLI + "config set replica-priority 100")
	r.primary.with("THESEUS_SUCCESSORS="+otherHost).succeeds(manifest.SafeToStop, manifest.HandOver)
	r.replica.sh(redisCLI + "role | grep -x master")
	newer.sh(redisCLI + "config get replica-priority | grep -x 1")
}

// The client keeps writing to the old primary for as long as that lets it.
func TestRecipe_RedisLosesNoWrite(t *testing.T) {
	t.Parallel()
	r := startRecipeRedis(t)
	client := redis.NewClient(&redis.Options{Addr: r.primary.sh("echo $REDIS_HOST:$REDIS_PORT"), Password: "d4t4", ReadTimeout: testTimeout})
	defer client.Close()
	traffic := startTraffic(t, func(key int) error { return client.Set(t.Context(), fmt.Sprint(key), "x", 0).Err() })
	r.replica.repeats(redisCLI + "exists 10 | grep -x 1")
	r.primary.succeeds(manifest.HandOver)
	endTraffic(t, traffic)
	r.replica.sh(redisCLI + "keys '*' > keys")
	if lost := traffic.Lost(string(must[[]byte](t)(os.ReadFile(r.replica.dir + "/keys")))); len(lost) > 0 {
		t.Errorf("%d of %d acknowledged writes are lost", len(lost), len(traffic.Acknowledged))
	}
}

func TestRecipe_Valkey(t *testing.T) {
	t.Parallel()
	r := recipeRedis{program: reachable(t, fromCondaForge(t, "valkey-server")) + "/valkey-server"}.start(t)
	const version = " --version | grep -oP '(?<=v=)[0-9.]+'"
	r.sentinel.reports(r.program + version)
	r.primary.reports(r.program + version)
	t.Log(r.primary.sh(r.program + version))
	r.sentinel.succeeds(manifest.Check, manifest.SafeToStop)
	r.primary.sh(redisCLI + "set key value")
	r.primary.with("MASTER_NAME=").succeeds(manifest.Check, manifest.Backup, manifest.SafeToStop, manifest.Drain, manifest.HandOver, manifest.Undrain, manifest.Healthy)
	r.primary.sh(strings.Replace(r.program, "valkey-server", "valkey-check-rdb", 1) + " dump.rdb")
	r.primary.fails(manifest.Leader, "")
	r.replica.succeeds(manifest.Leader)
	r.replica.sh(redisCLI + "get key | grep -x value")
}

// The files that 7.0 has rewritten have a line that 6.2 refuses.
func TestRecipe_RedisBackTo62(t *testing.T) {
	t.Parallel()
	old, r := reachable(t, fromCondaForge(t, "redis-server=6.2")), startRecipeRedis(t)
	r.replica.sh(redisCLI + "config rewrite")
	for program, in := range map[string]*recipeInstance{"/redis-sentinel": r.sentinel, "/redis-server": r.replica} {
		in.stop()
		in.sh("sed -i /bind-source-addr/d conf; rm -f data.rdb") // the test's own line, and a file that Debian's checker accepts
		in.sh("timeout 60 " + old + program + " conf 2>&1 | grep 'Bad directive'")
		in.succeeds(manifest.BeforeRollback)
		in.start(old + program + " $DIR/conf")
		in.reports(old + "/redis-cli --version | cut -d ' ' -f 2")
	}
}

// reachable lets every user reach a directory of fromCondaForge.
func reachable(t *testing.T, bin string) string {
	for _, dir := range []string{bin + "/../..", bin + "/../../.."} {
		check(t, os.Chmod(dir, 0o755))
	}
	return bin
}

// Sentinel monitors a different group as mymaster, and the env file names that one. The other group began as
// a replica of this one, so its second replication ID matches.
func TestRecipe_RedisForeignGroup(t *testing.T) {
	t.Parallel()
	r := startRecipeRedis(t)
	foreign := r.server(t, recipePort(t), follows(r.primary))
	foreign.succeeds(manifest.Healthy)
	foreign.sh(redisCLI + "replicaof no one")
	foreign.sh(sentinelCLI + "monitor mymaster $REDIS_HOST $REDIS_PORT 1;" + sentinelCLI + "set mymaster auth-pass d4t4")
	r.primary.sh(redisCLI + "set key value")

	r.primary.with("MASTER_NAME=").succeeds(manifest.Check)
	r.replica.with("MASTER_NAME=").succeeds(manifest.Check)
	primary := r.primary.with("MASTER_NAME=mymaster")
	primary.fails(manifest.HandOver, "does not list this instance in the group mymaster")
	primary.sh(redisCLI + "role | grep -x master;" + redisCLI + "get key | grep -x value")
	primary.awaitFailure(manifest.Check, "mymaster at "+recipeHost)
	r.replica.with("MASTER_NAME=mymaster").awaitFailure(manifest.Check, "correct MASTER_NAME in /etc/theseus/services/redis.env")
	primary.awaitFailure(manifest.SafeToStop, "not this instance's")
	primary.fails(manifest.Cluster, "not this instance's")

	// A sentinel is asked about all of its groups.
	r.sentinel.sh(sentinelCLI + "set cache quorum 9")
	r.sentinel.fails(manifest.Healthy, "cache: NOQUORUM")
	r.sentinel.with("MASTER_NAME=mymaster").succeeds(manifest.Healthy)
}

func TestRecipe_RedisRefusals(t *testing.T) {
	t.Parallel()
	r := startRecipeRedis(t)
	in := r.primary
	for env, reason := range map[string]string{
		"SENTINEL_PASSWORD=":             "NOAUTH",
		"SENTINEL_PASSWORD=wrong":        "SENTINEL_PASSWORD in /etc/theseus/services/redis.env",
		"SENTINEL_PORT=" + recipePort(t): "SENTINEL_PORT",
		"REDIS_HOST=192.0.2.9":           "is not an address of this host",
		"MASTER_NAME=mymaster":           "no group mymaster: set MASTER_NAME in /etc/theseus/services/redis.env to one of cache",
		"CONFIG_COMMAND=renamed":         "renamed or denied",
		"REDIS_CONF=/dev/null":           "REDIS_CONF=" + in.dir + "/conf",
		"REDIS_DIR=/":                    "REDIS_DIR=" + in.dir,
	} {
		in.with(env).awaitFailure(manifest.Check, reason)
	}
	in.sh("echo sentinel auth-user cache promoter > promoter")
	in = in.with("SENTINEL_CONF=" + in.dir + "/promoter")
	const acl, set = redisCLI + "acl setuser default ", redisCLI + "config set "
	const sentinelACL = "REDISCLI_AUTH=watch redis-cli -e -h $SENTINEL_HOST -p $SENTINEL_PORT acl setuser default "
	for _, c := range []struct {
		command             manifest.Command
		fault, mend, reason string
	}{
		{manifest.Check, acl + "'-client|pause'", acl + "+client", "'client pause"},
		{manifest.Check, acl + "-replicaof", acl + "+replicaof", "'replicaof"},
		{manifest.Check, acl + "-multi", acl + "+multi", "MULTI"},
		{manifest.Check, sentinelACL + "'-sentinel|failover'", sentinelACL + "+sentinel", "'sentinel failover'"},
		{manifest.Check, redisCLI + "acl setuser promoter +@all -slaveof", redisCLI + "acl setuser promoter +slaveof", "their user promoter may not run 'slaveof"},
		{manifest.Check, set + "maxmemory 1", set + "maxmemory 0", "raise its maxmemory"},
		{manifest.Healthy, set + "save '3600 1'; rm -f data.rdb; mkdir data.rdb; " + redisCLI + "bgsave", "rmdir data.rdb; " + set + "save ''", "MISCONF"},
		{manifest.Check, "chmod -w conf", "chmod +w conf", "write its configuration file"},
		{manifest.Check, set + "masterauth ''", set + "masterauth d4t4", "set masterauth"},
		{manifest.Check, set + "masterauth stale", set + "masterauth d4t4", "set masterauth"},
		{manifest.SafeToStop, set + "min-replicas-to-write 1", set + "min-replicas-to-write 0", "min-replicas-to-write is 1"},
		{manifest.SafeToStop, sentinelCLI + "set cache quorum 9", sentinelCLI + "set cache quorum 1", "NOQUORUM"},
	} {
		in.sh(c.fault)
		in.awaitFailure(c.command, c.reason)
		in.sh(c.mend)
		in.succeeds(c.command)
	}

	in.sh(set + "min-replicas-to-write 1")
	r.replica.awaitFailure(manifest.SafeToStop, "min-replicas-to-write is 1")
	r.replica.with("ALLOW_OUTAGE=yes").succeeds(manifest.SafeToStop)
	second := r.server(t, recipePort(t), follows(in))
	r.sentinel.logs("+slave slave " + second.sh("echo $REDIS_HOST:$REDIS_PORT"))
	r.replica.succeeds(manifest.SafeToStop)
	in.sh(set + "min-replicas-to-write 0")
	second.stop()
	r.replica.awaitFailure(manifest.SafeToStop, "no replica to promote; down or out of sync")

	r.sentinel.logs("+sentinel ")
	r.sentinel.succeeds(manifest.SafeToStop)
	third, _ := r.startSentinel(t, recipePort(t))
	r.sentinel.repeats(sentinelCLI + "ckquorum cache | grep 'OK 3'")
	r.sentinel.succeeds(manifest.SafeToStop)
	third.stop()
	r.sentinel.awaitFailure(manifest.SafeToStop, "too few sentinels would be left to fail over cache")
}
