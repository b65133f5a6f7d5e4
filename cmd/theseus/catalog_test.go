package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

// newCatalog returns a catalog directory with one unsigned package, 1.1.0.
func newCatalog(t *testing.T) (dir string) {
	t.Helper()
	dir, bin := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "theseusd"), []byte(release.StampText("theseusd", "1.1.0")), 0o600); err != nil {
		t.Fatal(err)
	}
	r := staging.Recipe{Version: "1.1.0", Bins: map[string]string{"linux/amd64": bin}}
	if err := staging.BuildFile(filepath.Join(dir, "theseus.zip"), r); err != nil {
		t.Fatal(err)
	}
	if _, err := catalog.Build(t.Context(), dir, staging.Trust{AllowUnsigned: true}, nil); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCatalog_StageByName(t *testing.T) {
	dir := newCatalog(t)
	pkg, err := os.ReadFile(filepath.Join(dir, "theseus.zip"))
	if err != nil {
		t.Fatal(err)
	}
	path := fmt.Sprintf("/system/upgrade/stage?sha256=%x", sha256.Sum256(pkg))
	r := record(t, "GET "+path+` 404 {"Model":"uploads","Messages":["nothing of it"],"Code":404}`,
		`GET /info 200 {"version":"1.0.0","cluster_version":"1.0.0","features":["two-phase-rolling-upgrades"]}`,
		"POST "+path+` 201 {"Path":"sha256:ab","Size":1}`)
	env := map[string]string{"THESEUS_CATALOG": dir, "THESEUS_ALLOW_UNSIGNED": "true"}
	var stdout, stderr bytes.Buffer
	a := &cli.App{Stdout: &stdout, Stderr: &stderr, Env: func(name string) string { return env[name] }}
	args := []string{"system", "upgrade", "stage", "catalog:theseus-1.1.0", "-k", "-E", r.URL}
	if code := execute(t.Context(), a, args); code != 0 {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
	if want := "POST " + path; !strings.Contains(r.requests(), want) {
		t.Errorf("no %s among the requests:\n%s", want, r.requests())
	}
	if code := execute(t.Context(), a, append([]string{"system", "upgrade", "stage", "catalog:theseus-2.0.0"}, args[4:]...)); code != 3 {
		t.Errorf("unknown catalog item: exit code %d: %s", code, &stderr)
	}
}

func TestCatalog_UsesProxy(t *testing.T) {
	files := http.FileServer(http.Dir(newCatalog(t)))
	var hosts []string
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hosts = append(hosts, r.URL.Host) // the request URL includes the host only when it is sent to a proxy
		files.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	r := record(t)
	got := onTerminal(t, r, []string{"http_proxy=" + proxy.URL}, "catalog", "item", "list",
		"--catalog", "http://catalog.example", "--allow-unsigned")
	if !strings.Contains(got, "theseus-1.1.0") {
		t.Errorf("got %q", got)
	}
	if len(hosts) != 2 || hosts[0] != "catalog.example" || hosts[1] != "catalog.example" {
		t.Errorf("the proxy was asked for %q", hosts)
	}
}

func TestCatalog_TerminalProgress(t *testing.T) {
	r := record(t)
	got := onTerminal(t, r, nil, "catalog", "item", "download", "theseus", "to", filepath.Join(r.dir, "u.zip"),
		"--catalog", newCatalog(t), "--allow-unsigned")
	const clear = "\r\x1b[K"
	if want := clear + "received 100 % of "; !strings.HasPrefix(got, want) || !strings.Contains(got, " bytes"+clear+"wrote ") {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
