package e2e

import (
	"cmp"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model/manifest"
)

// recipeRedis is the group "cache" of a primary and a replica, and two Sentinels, all with
// passwords. The instances use the Sentinel that is named here.
type recipeRedis struct {
	primary, replica, sentinel, otherSentinel *recipeInstance
	sentinelPID                               int
	env                                       []string
	program                                   string // in place of Debian's
}

const (
	redisCLI      = "redis-cli -e -h $REDIS_HOST -p $REDIS_PORT "
	sentinelCLI   = "REDISCLI_AUTH=watch redis-cli -e -h $SENTINEL_HOST -p $SENTINEL_PORT sentinel "
	redisServer   = "$DIR/usr/bin/redis-server $DIR/conf"
	redisSentinel = "$DIR/usr/bin/redis-sentinel $DIR/conf"
	redisConf     = `printf '%s\n' "bind $REDIS_HOST" "bind-source-addr $REDIS_HOST" 'set-proc-title no' `
)

// server starts an instance with more lines in its configuration.
func (r recipeRedis) server(t *testing.T, port, more string) *recipeInstance {
	in := newRecipeInstance(t, "redis", "redis", slices.Concat(r.env, []string{"REDIS_PORT=" + port, "MASTER_NAME=cache"})...)
	in.env = append(in.env, "REDIS_CONF="+in.dir+"/conf", "REDIS_DIR="+in.dir)
	in.link(cmp.Or(r.program, "redis-check-rdb"), "usr/bin/redis-server")
	in.sh(redisConf + `"port $REDIS_PORT" 'requirepass d4t4' 'masterauth d4t4' 'repl-diskless-sync-delay 0' 'dbfilename data.rdb' 'save ""' '` + more + `' > conf`)
	in.start(redisServer)
	in.succeeds(manifest.RunningVersion)
	return in
}

// follows returns the configuration line that makes an instance a replica of primary.
func follows(primary *recipeInstance) string {
	return primary.sh("echo replicaof $REDIS_HOST $REDIS_PORT")
}

func startRecipeRedis(t *testing.T) recipeRedis { return recipeRedis{}.start(t) }

func (r recipeRedis) start(t *testing.T) recipeRedis {
	primaryPort, sentinelPort := recipePort(t), recipePort(t)
	r.env = []string{"REDIS_HOST=" + recipeHost, "SENTINEL_HOST=" + recipeHost, "SENTINEL_PORT=" + sentinelPort, "SENTINEL_PASSWORD=watch", "REDISCLI_AUTH=d4t4"}
	r.replica = r.server(t, recipePort(t), "replicaof "+recipeHost+" "+primaryPort)
	r.replica.fails(manifest.Healthy, "not in sync")
	r.primary = r.server(t, primaryPort, "")
	r.replica.succeeds(manifest.Healthy)

	// If the first Sentinel cancels a replica's promotion, the second Sentinel makes it a replica again.
	r.otherSentinel, _ = r.startSentinel(t, recipePort(t))
	r.sentinel, r.sentinelPID = r.startSentinel(t, sentinelPort)
	return r
}

func (r recipeRedis) startSentinel(t *testing.T, port string) (in *recipeInstance, pid int) {
	in = newRecipeInstance(t, "redis", "redis-sentinel", slices.Concat(r.env, []string{"SENTINEL_PORT=" + port})...)
	in.link(cmp.Or(r.program, "redis-check-rdb"), "usr/bin/redis-sentinel")
	in.sh(redisConf + `"port $SENTINEL_PORT" 'requirepass watch' "sentinel monitor cache $REDIS_HOST ` + r.primary.sh("echo $REDIS_PORT") + ` 1" \
		'sentinel auth-pass cache d4t4' 'sentinel down-after-milliseconds cache 3600000' > conf`)
	pid = in.startAsUnit(redisSentinel)
	in.logs("+slave ")
	in.with("MASTER_NAME=cache").succeeds(manifest.Healthy)
	return in, pid
}

func TestRecipe_Redis(t *testing.T) {
	t.Parallel()
	const version = "redis-cli --version | cut -d ' ' -f 2"
	r := startRecipeRedis(t)
	r.sentinel.succeeds(manifest.Check, manifest.Healthy, manifest.SafeToStop)
	r.sentinel.reports(version)
	r.primary.reports(version)
	r.primary.sh(redisCLI + "set key value")
	r.primary.succeeds(manifest.Healthy, manifest.Leader, manifest.Check, manifest.Backup, manifest.SafeToStop)
	r.primary.sh("redis-check-rdb dump.rdb")
	r.replica.succeeds(manifest.Check, manifest.SafeToStop)
	r.replica.fails(manifest.Leader, "")
	const id = "echo cache@$REDIS_HOST:$REDIS_PORT"
	cluster := min(r.primary.sh(id), r.replica.sh(id))
	wantInCluster(cluster, r.primary, r.replica, r.sentinel, r.otherSentinel)
	r.sentinel.sh("until " + sentinelCLI + "sentinels cache | grep -x runid; do sleep 0.1; done") // they meet through periodic messages
	wantPeers(r.primary, r.sentinel)

	// A tool has rewritten the replica's configuration file, without the replicaof line.
	r.replica.sh("sed -i /replicaof/d conf")
	r.replica.succeeds(manifest.Drain)
	r.replica.stop()
	r.replica.start(redisServer)
	r.replica.succeeds(manifest.Healthy)
	r.replica.fails(manifest.Leader, "")

	r.primary.sh("echo maxmemory 123mb >> conf")                             // an edit that takes effect at the next restart
	r.primary.succeeds(manifest.Drain, manifest.HandOver, manifest.HandOver) // the second hand-over has nothing to do
	r.primary.fails(manifest.Leader, "")
	r.replica.succeeds(manifest.Leader)
	wantInCluster(cluster, r.primary, r.replica, r.sentinel, r.otherSentinel)
	r.replica.sh(redisCLI + "get key | grep -x value")
	r.primary.sh("grep 'maxmemory 123mb' conf; test $(" + redisCLI + "config get save) = save")

	r.sentinel.unhealthyOnceStopped()
	r.sentinel.sh("echo sentinel auth-pass cache two words >> conf")
	r.sentinel.fails(manifest.Check, "would not start again")
	r.primary.unhealthyOnceStopped()
	r.primary.succeeds(manifest.Check) // the check still passes, since the upgrade may fix the instance
	r.primary.sh("echo REDIS9999 > data.rdb")
	r.primary.succeeds(manifest.BeforeRollback)
	r.primary.sh("test ! -e data.rdb; grep REDIS9999 data.rdb.*; test -e dump.rdb")
}

// A primary without persistence is restarted without a hand-over, as happens when no other host has adopted
// Redis.
func TestRecipe_RedisNoPersistence(t *testing.T) {
	t.Parallel()
	in := recipeRedis{env: []string{"REDIS_HOST=" + recipeHost, "REDISCLI_AUTH=d4t4"}}.server(t, recipePort(t), "")
	in.succeeds(manifest.Drain, manifest.Undrain)
	in.sh("test $(" + redisCLI + "config get save) = save")
	in.sh("echo replicaof $REDIS_HOST " + recipePort(t) + " >> conf") // left over from before a failover
	in.succeeds(manifest.Drain)
	in.sh(redisCLI + "set key value")
	in.stop()
	in.start(redisServer)
	in.succeeds(manifest.Healthy, manifest.Undrain)
	in.sh(redisCLI + "get key | grep -x value")

	// A primary's files are never set aside.
	in.stop()
	for _, lines := range []string{"'#replicaof old 6379'", "'replicaof old 6379' 'REPLICAOF no one'"} {
		in.sh(`echo REDIS9999 > data.rdb; printf '%s\n' ` + lines + " > conf")
		in.succeeds(manifest.BeforeRollback)
		in.sh("test -e data.rdb")
	}
}
