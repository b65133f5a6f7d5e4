package e2e

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// keyring makes and installs lists of trusted keys, as docs/keys.md and docs/recovery.md say.
type keyring struct {
	*testing.T
	c   *lab.Cluster
	dir string
}

func (k keyring) run(args ...string) string {
	k.Helper()
	return must[string](k.T)(k.c.CLI(testContext(k.T), k.c.Members[0], args...))
}

// signed builds a key list with these flags, and signs it with signer.
func (k keyring) signed(name, signer string, flags ...string) string {
	k.Helper()
	file := filepath.Join(k.dir, name)
	k.run(append([]string{"package", "keys", "make", file}, flags...)...)
	k.run("package", "keys", "sign", file, "--key", key(k.T, signer))
	return file
}

// install installs a signed list on the member.
func (k keyring) install(name, signer string, flags ...string) string {
	k.Helper()
	file := k.signed(name, signer, flags...)
	k.run("system", "keys", "install", file)
	return file
}

func TestKeys_AllSigningKeysLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx, m := testContext(t), c.Members[0]
	k := keyring{t, c, t.TempDir()}
	trust := func(name string) string { return "--trust=" + name + "=" + key(t, name) + ".pub" }
	first := k.install("keys-1.json", "release", trust("release"), trust("stranger"))

	// A staged package cannot be started once its key is revoked.
	check(t, c.Staged(ctx, m, archive(t, v110)))
	k.install("keys-2.json", "stranger", "--after="+first, "--revoke=release")
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "POST", Path: lab.RunPath}))
	refused(t, a, http.StatusConflict, "not in list 2 of trusted keys")
	answered(t, must[lab.Answer](t)(c.Unstage(ctx, m)), nil, http.StatusOK)

	// Root installs a new key, which replaces all others.
	check(t, m.Stop(ctx))
	m.Args = []string{"--trusted-key", key(t, "found") + ".pub"}
	check(t, m.Start())
	check(t, m.AwaitReady(ctx))
	if shown := k.run("system", "keys", "show", "-o", "table"); !strings.Contains(shown, "none of its local trusted keys signed") {
		t.Errorf("the member does not report that it has no key list: %s", shown)
	}
	converted := k.signed("keys-new.json", "found", trust("release"))
	text := must[[]byte](t)(os.ReadFile(converted))
	check(t, os.WriteFile(converted, bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")), 0o644)) // as Git does on Windows
	k.run("system", "keys", "install", converted)
	if shown := k.run("system", "keys", "show", "-o", "table"); !strings.Contains(shown, "list 1") || strings.Contains(shown, "stranger") || strings.Contains(shown, "issue") {
		t.Errorf("the member does not use the new key list: %s", shown)
	}
	check(t, c.Staged(ctx, m, archive(t, v110)))
}
