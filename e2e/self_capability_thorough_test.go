//go:build thorough

package e2e

import (
	"net/http"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestStage_RefusedIfCapabilitiesWouldBeLost(t *testing.T) {
	t.Parallel()
	c := onLowPort(t, 444, "cap_net_bind_service=ep")
	before := clusterState(t, c)

	a := must[lab.Answer](t)(c.Stage(testContext(t), c.Members[1], unsigned(t, v110)))

	refused(t, a, http.StatusUnprocessableEntity, "n1", "n2", "n3", c.Members[0].Binary(), "setcap")
	unchanged(t, c, before)
}
