package patroni

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

// layouts says which configurations can be tagged.
var layouts = map[string]bool{
	"name: a":                     true,
	"# note\n---\n  name: a\n...": true,
	"tags:\nname: a\n":            true,
	"tags:\r\n  zone: b\r\n":      true,
	"tags:\n    # note\n    nosync: no\n    noloadbalance: false # note\nname: a\n": true,
	"tags: {nosync: no, noloadbalance: false} # note\n":                             true,
	"tags: {\n  nosync: true}\n":                                                    false,
	"x: &x {nosync: true}\ntags: *x\n":                                              false,
	`{"name": "a"}`:                                                                 false,
	"":                                                                              false,
}

func TestWithTag_Layouts(t *testing.T) {
	for text, want := range layouts {
		if edited, err := withTag(text); (err == nil) != want {
			t.Errorf("%q became %q, %v", text, edited, err)
		}
	}
}

func FuzzWithTag(f *testing.F) {
	for text := range layouts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		const later = "\nadded: meanwhile"
		if edited, err := withTag(text); err == nil && withoutTag(edited+later) != text+later {
			t.Errorf("%q became %q", text, edited)
		}
	})
}

// fakeMember is the member a of a cluster of three. It reads its tag at a reload.
type fakeMember struct {
	file, leader, alsoTagged string
	tagged                   atomic.Bool
}

func (m *fakeMember) load() {
	o := options{}
	m.tagged.Store(o.read(m.file) == nil && o[tagPath].Value == "true")
}

func (m *fakeMember) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch name := strings.Replace(r.URL.Path[1:], "patroni", "a", 1); name {
	case "reload":
		m.load()
		w.WriteHeader(http.StatusAccepted)
	case "cluster":
		var members []string
		for _, name := range []string{"a", "b", "c"} {
			role := map[string]string{m.leader: "leader"}[name]
			members = append(members, fmt.Sprintf(`{"name": %q, "role": %q, "api_url": "http://%s/%[1]s"}`, name, role, r.Host))
		}
		fmt.Fprintf(w, `{"members": [%s]}`, strings.Join(members, ","))
	default:
		tagged := name == m.alsoTagged
		if name == "a" {
			tagged = m.tagged.Load()
		}
		fmt.Fprintf(w, `{"state": "running", "role": %q, "tags": {"noloadbalance": %t},
			"replication": [{"application_name": "a", "state": "streaming"}]}`, map[string]string{m.leader: "primary"}[name], tagged)
	}
}

func TestDrain_LeavesBalancer(t *testing.T) {
	const plain = "name: a\n"
	const tagged = plain + "tags: {noloadbalance: true}"
	for name, c := range map[string]struct {
		config, leader, alsoTagged, seconds string
		during, after, warns                bool
	}{
		"a replica":                 {config: plain, leader: "b", seconds: "0.01", during: true},
		"the leader":                {config: plain, leader: "a", seconds: "0.01", during: true},
		"the last replica":          {config: plain, leader: "b", seconds: "0.01", alsoTagged: "c"},
		"the leader of one replica": {config: plain, leader: "a", seconds: "0.01", alsoTagged: "c"},
		"turned off":                {config: plain, leader: "b", seconds: "0"},
		"the operator's tag":        {config: tagged, leader: "b", seconds: "0.01", during: true, after: true},
		"JSON":                      {config: `{"name": "a"}`, leader: "b", seconds: "0.01", warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := &fakeMember{file: filepath.Join(t.TempDir(), "a.yml"), leader: c.leader, alsoTagged: c.alsoTagged}
			if err := os.WriteFile(m.file, []byte(c.config), 0o600); err != nil {
				t.Fatal(err)
			}
			m.load()
			server := httptest.NewServer(m)
			defer server.Close()
			env := map[string]string{"URL": server.URL, "PATRONICTL_CONFIG_FILE": m.file, "BALANCER_SECONDS": c.seconds}
			var out strings.Builder
			in := driver.NewInstance(recipe.Launch{CallLimit: time.Hour}, func(key string) string { return env[key] }, &out)

			if err := drainLimits(t.Context(), in); err != nil || (out.Len() > 0) != c.warns {
				t.Errorf("the warning is %q, %v", &out, err)
			}
			for range 2 {
				if err := drain(t.Context(), in); err != nil || m.tagged.Load() != c.during {
					t.Errorf("after the drain the tag is %t, %v", m.tagged.Load(), err)
				}
			}
			if err := undrain(t.Context(), in); err != nil || m.tagged.Load() != c.after {
				t.Errorf("after the undrain the tag is %t, %v", m.tagged.Load(), err)
			}
			if text, err := os.ReadFile(m.file); string(text) != c.config {
				t.Errorf("the file has become %q, %v", text, err)
			}
		})
	}
}
