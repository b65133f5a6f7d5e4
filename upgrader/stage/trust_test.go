package stage

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// cluster is a store with key lists, and one package.
type cluster struct {
	*testing.T
	*store.Store
	index uint64
}

func newCluster(t *testing.T) *cluster {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return &cluster{T: t, Store: s}
}

func (c *cluster) key() staging.Key {
	c.Helper()
	path := filepath.Join(c.TempDir(), "key")
	if err := staging.Keygen(path, ""); err != nil {
		c.Fatal(err)
	}
	key, err := staging.LoadKey(path, "")
	if err != nil {
		c.Fatal(err)
	}
	return key
}

// member returns the Keys of a member that is configured with this key.
func (c *cluster) member(own staging.Key) *Keys {
	c.Helper()
	t, err := staging.LoadTrust([]string{own.Public()}, false)
	if err != nil {
		c.Fatal(err)
	}
	return &Keys{Node: &node.Node{Records: c, Store: c.Store, Limits: archivefile.DefaultLimits()}, Own: t}
}

// put records a key list without validation.
func (c *cluster) put(l staging.KeyList, signer staging.Key) string {
	c.Helper()
	text, err := l.Text()
	if err != nil {
		c.Fatal(err)
	}
	body := fsm.KeysPut{List: model.KeyList{List: text, Signatures: string(signer.SignDocument([]byte(text), ""))}, Have: int(c.index)}
	c.index++
	if a := c.Apply([]store.Entry{{Index: c.index, Term: 1, Data: fsm.New(fsm.OpKeysPut, body).Encode()}})[0]; a.Err() != nil {
		c.Fatal(a.Err())
	}
	return text
}

// stage builds a package signed by key and returns its record.
func (c *cluster) stage(key staging.Key) model.Archive {
	c.Helper()
	dir := c.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "theseusd"), []byte(release.StampText("theseusd", "1.1.0")), 0o755); err != nil {
		c.Fatal(err)
	}
	var archive bytes.Buffer
	if err := staging.Build(&archive, staging.Recipe{Version: "1.1.0", Bins: map[string]string{attestPlatform: dir}, Key: &key, Notes: []byte("Restart your proxies.\n")}); err != nil {
		c.Fatal(err)
	}
	kept := nodetest.Keep(c.T, c.Store, archive.Bytes())
	pkg, err := staging.Open(bytes.NewReader(archive.Bytes()), kept.Size, archivefile.DefaultLimits())
	if err != nil {
		c.Fatal(err)
	}
	facts, err := pkg.Verify(c.Context(), staging.Trust{AllowUnsigned: true})
	if err != nil {
		c.Fatal(err)
	}
	return model.Archive{Digest: kept.Digest, Size: kept.Size, Version: facts.Version, Images: facts.Images, CLIs: facts.CLIs}
}

func named(name string, key staging.Key) model.TrustedKey {
	return model.TrustedKey{Name: name, Key: key.Public()}
}

func TestCheck_RevokedKey(t *testing.T) {
	c := newCluster(t)
	root, build, next := c.key(), c.key(), c.key()
	m := c.member(root)
	first := c.put(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{named("build", build), named("next", next)}}, root)
	a := c.stage(build)
	if err := m.Check(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	l, err := staging.KeyListAfter(first)
	if err != nil {
		t.Fatal(err)
	}
	l.Keys, l.Revoked = l.Keys[1:], l.Keys[:1]
	c.put(l, next)
	for range 2 { // first from the cache, then as a new process
		err = m.Check(t.Context(), a)
		if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "not in list 2 of trusted keys") {
			t.Errorf("Check with a revoked key = %v", err)
		}
		m = c.member(root)
	}
}

func TestDescribe_UsesCurrentKeys(t *testing.T) {
	c := newCluster(t)
	root, build := c.key(), c.key()
	m := c.member(root)
	a := c.stage(build)
	a.Migrations = []model.Migration{{Name: "move", Phase: model.Migrate}}
	want := model.Package{Digest: "sha256:" + a.Digest, Size: a.Size, Version: "1.1.0", Platforms: []string{attestPlatform}, Signer: build.ID(), Keys: []model.TrustedKey{},
		Notes: "Restart your proxies.\n", Migrations: []model.PackageMigration{{Name: "move", Phase: model.Migrate}}}
	for range 2 { // before and after the key is in a list
		got, err := m.Describe(t.Context(), a)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%v\n%s", err, diff)
		}
		if !want.Trusted {
			c.put(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{named("build", build), named("next", c.key())}}, root)
		}
		want.Trusted, want.Keys = true, []model.TrustedKey{named("build", build)}
	}
	a.Digest = strings.Repeat("e", 64) // the package is missing
	if _, err := m.Describe(t.Context(), a); model.KindOf(err) != model.NotFound {
		t.Errorf("without a copy: %v", err)
	}
}

func TestCheck_RecordMismatch(t *testing.T) {
	c := newCluster(t)
	key := c.key()
	other := map[string]string{attestPlatform: "sha256:other"}
	for what, change := range map[string]func(*model.Archive){
		"daemon":    func(a *model.Archive) { a.Images = other },
		"CLI":       func(a *model.Archive) { a.CLIs = other },
		"version":   func(a *model.Archive) { a.Version = "1.1.1" },
		"migration": func(a *model.Archive) { a.Migrations = []model.Migration{{Name: "evil", Images: other}} },
	} {
		a := c.stage(key)
		change(&a)
		if err := c.member(key).Check(t.Context(), a); err == nil || !strings.Contains(err.Error(), "do not match the upgrade record") {
			t.Errorf("%s: got %v", what, err)
		}
	}
}

func TestIssues_LocalKeyOutsideChain(t *testing.T) {
	c := newCluster(t)
	root, build, other := c.key(), c.key(), c.key()
	outsider := c.member(other)
	if found := outsider.Issues(); len(found) > 0 {
		t.Errorf("without any list: %q", found)
	}
	c.put(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{named("build", build)}}, root)
	if found := c.member(root).Issues(); len(found) > 0 {
		t.Errorf("member in the chain has issues: %q", found)
	}
	if found := outsider.Issues(); len(found) != 1 || !strings.Contains(found[0], "--trusted-key") {
		t.Errorf("issues = %q", found)
	}
	if err := outsider.Check(t.Context(), c.stage(build)); err == nil {
		t.Error("a key from an untrusted list was accepted")
	}
	if err := c.member(other).Check(t.Context(), c.stage(other)); err != nil {
		t.Errorf("Check with the local key: %v", err)
	}
	// An administrator has changed the key on the other hosts, but not on this one.
	c.put(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{named("build", build)}}, other)
	if found := c.member(root).Issues(); len(found) != 1 || !strings.Contains(found[0], "a newer key list") {
		t.Errorf("member on the old list: issues = %q", found)
	}
	if found := outsider.Issues(); len(found) > 0 {
		t.Errorf("member on the new list: issues = %q", found)
	}
	open := c.member(root)
	open.Own.AllowUnsigned = true
	if found := open.Issues(); len(found) != 1 || !strings.Contains(found[0], "--allow-unsigned") {
		t.Errorf("with AllowUnsigned: issues = %q", found)
	}
}
