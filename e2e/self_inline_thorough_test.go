//go:build thorough

package e2e

import (
	"net/http"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestSingleStepUpgrade_RefusedInCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 2 })
	ctx := testContext(t)
	before := clusterState(t, c)

	// The body is never sent, so a response proves that the member did not wait for the body.
	s := must[*lab.Sending](t)(c.BeginPost(ctx, c.Members[1], inlinePath, "Content-Length: 1073741824\r\n"))
	a := must[lab.Answer](t)(s.Answer())
	check(t, s.Cut())

	refused(t, a, http.StatusConflict, "2 members", "theseus system upgrade FILE", "/api/v3/system/upgrade/stage")
	unchanged(t, c, before)
}
