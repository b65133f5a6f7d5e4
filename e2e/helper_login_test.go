package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// loggedIn logs in to a member with the fingerprint of the cluster's CA. The returned function runs the CLI
// with only that saved login.
func loggedIn(t *testing.T, c *lab.Cluster, m *lab.Member) (theseus func(args ...string) string) {
	t.Helper()
	home := []string{"HOME=" + t.TempDir()}
	run := func(env []string, args ...string) string {
		t.Helper()
		return must[string](t)(lab.Output(testContext(t), "", append(env, home...), filepath.Join(binaries(t, v100), "theseus"), args...))
	}
	ca, _ := pem.Decode(must[[]byte](t)(os.ReadFile(c.CAFile)))
	print := sha256.Sum256(ca.Bytes)
	password := must[string](t)(c.Members[0].Password())
	run([]string{"THESEUS_KEY=admin:" + password}, "login", m.Endpoint(), "--ca-fingerprint", hex.EncodeToString(print[:]))
	return func(args ...string) string { t.Helper(); return run(nil, args...) }
}
