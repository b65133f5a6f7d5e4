package e2e

import (
	"encoding/json"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model/manifest"
)

// awaitUnhealthy waits until the probe fails, with or without the mark of an instance that is being rebuilt.
func (in *recipeInstance) awaitUnhealthy(syncing bool) {
	in.t.Helper()
	check(in.t, lab.Until(testContext(in.t), "the probe to fail", func() (bool, error) {
		var answer recipe.Answer
		err := json.Unmarshal([]byte(in.sh(recipe.Call+in.service.Name+" "+recipe.Probe)), &answer)
		return answer.Unhealthy != "" && answer.Syncing == syncing, err
	}))
}

// Without hot_standby a standby stays in the state of a new copy that is not consistent yet.
func TestRecipeSyncing_PostgreSQL(t *testing.T) {
	t.Parallel()
	in := newRecipePostgreSQL(t, 1)[1]
	in.awaitUnhealthy(false)
	in.start(postgresServer + " -c hot_standby=off")
	in.awaitUnhealthy(true)
}

func TestRecipeSyncing_Redis(t *testing.T) {
	t.Parallel()
	start := func(port, options string) *recipeInstance {
		in := newRecipeInstance(t, "redis", "redis", "REDIS_HOST="+recipeHost, "REDIS_PORT="+port)
		in.link("redis-check-rdb", "bin/redis-server")
		in.start("bin/redis-server --bind $REDIS_HOST --port $REDIS_PORT --save '' " + options)
		return in
	}
	port := recipePort(t)
	primary := start(port, "--repl-diskless-sync no --rdb-key-save-delay 600000000")
	primary.succeeds(manifest.Healthy)
	primary.sh("redis-cli -h $REDIS_HOST -p $REDIS_PORT set key value")
	replica := start(recipePort(t), "--replicaof "+recipeHost+" "+port)
	replica.awaitUnhealthy(true)
	primary.sh("redis-cli -h $REDIS_HOST -p $REDIS_PORT shutdown nosave")
	replica.awaitUnhealthy(false)
}
