//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	_ "github.com/oapi-codegen/runtime" // keeps the generated client's dependency in go.mod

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

// The generated client stages, checks, starts, follows and completes an upgrade.
func TestGeneratedClient_Upgrades(t *testing.T) {
	t.Parallel()
	program, file := buildGeneratedClient(t), archive(t, v110)
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	env := []string{"AUTHORIZATION=" + c.Auth, "SSL_CERT_FILE=" + c.CAFile}

	must[string](t)(lab.Output(ctx, t.TempDir(), env, program, followers(t, c)[0].Endpoint(), file, must[string](t)(lab.FileImage(file))))

	if end := followed(t, c); end.Status != "finished" || !end.Completed {
		t.Fatalf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
}
