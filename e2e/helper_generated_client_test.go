package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	_ "github.com/oapi-codegen/runtime" // keeps the generated client's dependency in go.mod

	"github.com/theseusd/theseus/api/apitest"
	"github.com/theseusd/theseus/e2e/lab"
)

// buildGeneratedClient generates a client from api/openapi.yaml, and builds the program that uses it.
func buildGeneratedClient(t *testing.T) string {
	t.Helper()
	const generator = "github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.8.2"
	source, tmp := filepath.Join(builder.Root(), "e2e/testdata/generatedclient"), t.TempDir()
	client, overlay, program := filepath.Join(tmp, "client.go"), filepath.Join(tmp, "overlay.json"), filepath.Join(tmp, "generatedclient")
	must[string](t)(lab.Output(t.Context(), source, nil, "go", "run", generator, "-config", "config.yaml", "-o", client, "../../../api/openapi.yaml"))
	check(t, os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, filepath.Join(source, "client.go"), client), 0o644))
	must[string](t)(lab.Output(t.Context(), source, nil, "go", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", program, "."))
	return program
}

// upgradedByGenerated has the program from buildGeneratedClient stage, check, start, follow and
// complete an upgrade. It ignores the members' issues.
func upgradedByGenerated(t *testing.T, c *lab.Cluster, b lab.Build, program string) lab.Status {
	t.Helper()
	file := archive(t, b)
	env := []string{"AUTHORIZATION=" + c.Auth, "SSL_CERT_FILE=" + c.CAFile}
	must[string](t)(lab.Output(testContext(t), t.TempDir(), env, program, followers(t, c)[0].Endpoint(), file, must[string](t)(lab.FileImage(file))))
	checkAPIDescription(t, c)
	return followed(t, c)
}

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
