package catalog

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

// fixture is a catalog directory with packages of 1.0.0, 1.1.0 and 1.2.0-rc.1.
type fixture struct {
	*testing.T
	dir   string
	key   *staging.Key
	trust staging.Trust // trusts key
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	s := &fixture{T: t, dir: t.TempDir(), key: newKey(t)}
	s.trust = trustIn(t, s.key)
	for _, version := range []string{"1.0.0", "1.1.0", "1.2.0-rc.1"} {
		s.pack("theseus-"+version+".zip", version, s.key)
	}
	s.build()
	return s
}

func newKey(t *testing.T) *staging.Key {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	check(t, staging.Keygen(path, ""))
	key, err := staging.LoadKey(path, "")
	check(t, err)
	return &key
}

func trustIn(t *testing.T, key *staging.Key) staging.Trust {
	t.Helper()
	trust, err := staging.LoadTrust([]string{key.Public()}, false)
	check(t, err)
	return trust
}

// pack writes a package that is large enough to need several reads.
func (s *fixture) pack(file, version string, key *staging.Key) {
	s.Helper()
	bin := s.TempDir()
	body := []byte(release.StampText("theseusd", version) + strings.Repeat("0123456789abcdef", 48<<10))
	check(s.T, os.WriteFile(filepath.Join(bin, "theseusd"), body, 0o755))
	r := staging.Recipe{Version: version, Bins: map[string]string{"linux/amd64": bin}, Key: key}
	check(s.T, staging.BuildFile(filepath.Join(s.dir, file), r))
}

func (s *fixture) build() []Item {
	s.Helper()
	items, err := Build(s.Context(), s.dir, s.trust, s.key)
	check(s.T, err)
	return items
}

// sign replaces the index with text and signs it.
func (s *fixture) sign(text string) {
	s.Helper()
	s.put(indexName, text)
	s.put(signatureName, string(s.key.SignDocument([]byte(text), "")))
}

func (s *fixture) put(file, text string) {
	s.Helper()
	check(s.T, os.WriteFile(filepath.Join(s.dir, file), []byte(text), 0o644))
}

func (s *fixture) text(file string) string {
	s.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, file))
	check(s.T, err)
	return string(text)
}

// replace edits the index and signs it again.
func (s *fixture) replace(old, new string) {
	s.Helper()
	text := s.text(indexName)
	if !strings.Contains(text, old) {
		s.Fatalf("the index has no %q:\n%s", old, text)
	}
	s.sign(strings.ReplaceAll(text, old, new))
}

// serve serves the directory over HTTP, through h if it is not nil, and returns the URL.
func (s *fixture) serve(h func(w http.ResponseWriter, r *http.Request, next http.Handler)) string {
	s.Helper()
	next := http.FileServer(http.Dir(s.dir))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h == nil {
			next.ServeHTTP(w, r)
			return
		}
		h(w, r, next)
	}))
	s.Cleanup(server.Close)
	return server.URL
}

// open opens the catalog at where, with no retry delay.
func (s *fixture) open(where string) *Catalog {
	s.Helper()
	c, err := Open(s.Context(), where, s.trust)
	check(s.T, err)
	c.pause = 0
	return c
}

func (s *fixture) find(c *Catalog, reference string) Item {
	s.Helper()
	item, err := c.Find(reference)
	check(s.T, err)
	return item
}

// both runs do on the catalog as a directory and as a URL.
func (s *fixture) both(do func(t *testing.T, where string)) {
	s.Helper()
	s.Run("directory", func(t *testing.T) { do(t, s.dir) })
	s.Run("address", func(t *testing.T) { do(t, s.serve(nil)) })
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantProblem checks that err has the given kind and contains all of words.
func wantProblem(t *testing.T, err error, kind model.Kind, words ...string) {
	t.Helper()
	if err == nil || model.KindOf(err) != kind {
		t.Fatalf("got %v of kind %q, want %q", err, model.KindOf(err), kind)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%v\ndoes not contain %q", err, w)
		}
	}
}

// names lists the files in dir, including hidden ones.
func names(t *testing.T, dir string) (all []string) {
	t.Helper()
	check(t, filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all = append(all, e.Name())
		}
		return err
	}))
	return all
}
