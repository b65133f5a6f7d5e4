package e2e

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/theseusd/theseus/api/apitest"
	"github.com/theseusd/theseus/e2e/lab"
)

// checkAPIDescription checks the responses of a member's GET routes against its own API description.
func checkAPIDescription(t *testing.T, c *lab.Cluster) {
	t.Helper()
	ctx := testContext(t)
	read := func(path string) lab.Answer {
		t.Helper()
		return must[lab.Answer](t)(c.Do(ctx, c.Members[0], get(path)))
	}
	contract := must[*apitest.Contract](t)(apitest.Read(read("/openapi.yaml").Body))
	for _, path := range contract.Readable() {
		a := read(path)
		if err := contract.Compare(httptest.NewRequest("GET", path, http.NoBody), apitest.Answer{Status: a.Status, Header: a.Header, Body: a.Body}); err != nil {
			t.Errorf("%s is answered %d %.1000s: %v", path, a.Status, a.Body, err)
		}
	}
}
