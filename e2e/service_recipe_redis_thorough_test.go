//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/internal/service/manifest"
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
	r.server(t, recipePort(t), "cluster-enabled yes\ncluster-port "+recipePort(t)).awaitFailure(manifest.Check, "cluster mode")
}
