//go:build thorough

package e2e

import (
	"io"
	"net/http"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// An upload without a Content-Length is received up to the limit before it is refused.
func TestStage_TooLarge(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	before := clusterState(t, c)
	a := must[lab.Answer](t)(c.Do(testContext(t), c.Members[1], lab.Request{Method: "POST", Path: lab.StagePath, Body: io.LimitReader(zeros{}, tooLarge), Size: -1}))
	refused(t, a, http.StatusRequestEntityTooLarge)
	unchanged(t, c, before)
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }
