package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestContexts_FileReadableOnlyByOwner(t *testing.T) {
	home := t.TempDir()
	path := ContextsPath(func(name string) string { return map[string]string{"HOME": home}[name] })
	if b, err := ReadContexts(path); err != nil || len(b.Contexts) != 0 {
		t.Errorf("missing file: %+v, %v", b, err)
	}
	var b Contexts
	b.Put(Login{Name: "test", Endpoints: []string{"https://t1"}, Token: "abc"})
	b.Put(Login{Name: "prod", Endpoints: []string{"https://n1", "https://n2"}})
	b.Put(Login{Name: "test", Endpoints: []string{"https://t1"}, Token: "def"})
	if err := ChangeContexts(path, func(was *Contexts) error { *was = b; return nil }); err != nil {
		t.Fatal(err)
	}
	for p, want := range map[string]os.FileMode{path: 0o600, filepath.Dir(path): 0o700} {
		if info, err := os.Stat(p); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v", p, info.Mode(), err)
		}
	}
	got, err := ReadContexts(path)
	if diff := cmp.Diff(b, got); err != nil || diff != "" {
		t.Errorf("%v: %s", err, diff)
	}
	if got.Current != "test" || len(got.Contexts) != 2 || got.Of("https://n2").Name != "prod" || got.Of("https://t2") != nil {
		t.Errorf("read back %+v", got)
	}
	got.Delete("test")
	if _, err := got.Named("test"); err == nil || got.Current != "" {
		t.Errorf("after Delete: %+v", got)
	}
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadContexts(path); err == nil {
		t.Error("accepted a file that other users can read")
	}
}

func TestChange_Concurrent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "theseus", "contexts.json")
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			if err := ChangeContexts(path, func(b *Contexts) error { b.Put(Login{Name: fmt.Sprint(i)}); return nil }); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if b, err := ReadContexts(path); err != nil || len(b.Contexts) != 20 {
		t.Errorf("%d contexts remain, %v", len(b.Contexts), err)
	}
	no := errors.New("no")
	if err := ChangeContexts(path, func(b *Contexts) error { b.Contexts = nil; return no }); !errors.Is(err, no) {
		t.Error(err)
	}
	if b, err := ReadContexts(path); err != nil || len(b.Contexts) != 20 {
		t.Errorf("%d contexts after a refused change, %v", len(b.Contexts), err)
	}
}

func TestSameCluster_MatchedByIDOrCA(t *testing.T) {
	const one, other = "-----BEGIN CERTIFICATE-----\nMQ==\n-----END CERTIFICATE-----\n", "-----BEGIN CERTIFICATE-----\nMg==\n-----END CERTIFICATE-----\n"
	lab := Login{Cluster: "c1", CA: one, Endpoints: []string{"https://n1"}}
	for _, c := range []struct {
		Login
		same bool
	}{
		{Login{Cluster: "c1", CA: other}, true}, // its CA was replaced
		{Login{Cluster: "c2", CA: other + one}, true},
		{Login{Cluster: "c2", CA: other, Endpoints: []string{"https://n1"}}, false},
		{Login{Cluster: "c2"}, false},
		{Login{}, false},
	} {
		if lab.Same(c.Login) != c.same {
			t.Errorf("%+v: %v", c.Login, !c.same)
		}
	}
}
