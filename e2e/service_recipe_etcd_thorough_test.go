//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/internal/service/manifest"
)

func TestRecipe_EtcdUnstartedVoter(t *testing.T) {
	t.Parallel()
	members, _ := startRecipeEtcd(t, 2, "http")
	in := members[0]
	in.awaitFailure(manifest.SafeToStop, "with 2 voter(s)")
	in.repeats(etcdCLI + "member add new --peer-urls http://" + recipeHost + ":" + recipePort(t))
	in.awaitFailure(manifest.SafeToStop, "only 1 of 3 voters")
}

// If an etcd member advertises localhost, a query to that URL reaches the wrong host, and the answer must not
// count as that member's. The member can be queried at its peer URL instead, unless the peers have their own
// certificates.
func TestRecipe_EtcdSharedClientURL(t *testing.T) {
	t.Parallel()
	for _, peerScheme := range []string{"http", "https"} {
		members, cluster := startRecipeEtcd(t, 3, peerScheme)
		in := members[0]
		members[2].stop()
		moved := members[2].with("ADVERTISED=" + in.sh("echo $URL"))
		moved.start(etcdServer + cluster)
		moved.succeeds(manifest.Healthy)
		in.succeeds(manifest.SafeToStop)
		moved.stop()
		in.awaitFailure(manifest.SafeToStop, "not healthy: member")
	}
}

func TestRecipe_EtcdFiveVoters(t *testing.T) {
	t.Parallel()
	members, _ := startRecipeEtcd(t, 5, "http")
	members[4].stop()
	members[0].succeeds(manifest.SafeToStop)
	members[3].stop()
	members[0].awaitFailure(manifest.SafeToStop, "only 2 of 5 voters")
}
