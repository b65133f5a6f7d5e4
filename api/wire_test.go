package api

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/stage"
)

// exchange is a request of drpcli, and the status that it expects.
type exchange struct {
	method, path, body string
	header             []string // alternating names and values
	status             int
}

// command is a drpcli command with all its requests.
type command struct {
	row   string // its group in testdata/drpcli.txt
	words string
	sends []exchange
}

// recorded reads testdata/drpcli.txt.
func recorded(t *testing.T) (all []command) {
	t.Helper()
	raw, err := os.ReadFile("testdata/drpcli.txt")
	if err != nil {
		t.Fatal(err)
	}
	var now exchange
	for line := range strings.Lines(string(raw)) {
		line = strings.TrimSuffix(line, "\n")
		name, value, headed := strings.Cut(strings.TrimPrefix(line, "  "), ": ")
		switch {
		case line == "" || line[0] == '#':
		case line[0] == 'W':
			row, words, _ := strings.Cut(line, " ")
			all = append(all, command{row: row, words: words})
		case line[0] == '>':
			now = exchange{}
			now.method, now.path, _ = strings.Cut(line[2:], " ")
		case line[0] == '<':
			now.status, _ = strconv.Atoi(line[2:])
			all[len(all)-1].sends = append(all[len(all)-1].sends, now)
		case headed && !strings.ContainsAny(name, `{["`):
			now.header = append(now.header, name, value)
		default:
			now.body = line[2:]
		}
	}
	return all
}

// The commands run in order, since later ones use objects that earlier ones create.
func TestDrpcli_RecordedCommands(t *testing.T) {
	m := newMemberOf(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level})
	m.SetReady(m.deps())
	m.upgrader.came = stage.NewlyStaged
	var tag string
	var tried []string
	for _, c := range recorded(t) {
		if group, _, _ := strings.Cut(c.words, " "); !strings.HasPrefix(group, "-") {
			tried = append(tried, group)
		}
		if c.row == "W15" {
			m.upgrader.profile = &model.Profile{Params: map[string]any{"status": "staged"}}
		}
		t.Run(c.row+" "+c.words, func(t *testing.T) {
			for _, e := range c.sends {
				for i, value := range e.header {
					e.header[i] = strings.NewReplacer("ETAG", tag, "BASIC", m.basic).Replace(value)
				}
				w := m.do(e.method, e.path, e.body, e.header...)
				tag = w.Header().Get("ETag")
				if w.Code != e.status {
					t.Errorf("%s %s returned %d %s, want %d", e.method, e.path, w.Code, w.Body, e.status)
				}
				if e.method != http.MethodHead {
					checkShape(t, e.method+" "+e.path, w.Result(), w.Body.Bytes())
				} else if strings.HasSuffix(c.words, " count") && w.Header().Get("X-DRP-LIST-FILTER-COUNT") == "" {
					t.Errorf("%s: drpcli panics without a count", e.path)
				}
			}
		})
	}
	page, err := os.ReadFile("../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(page), "command groups:")
	list, _, _ = strings.Cut(list, ".")
	slices.Sort(tried)
	if diff := cmp.Diff(slices.Compact(tried), regexp.MustCompile(`\w+`).FindAllString(list, -1)); diff != "" {
		t.Errorf("command groups in testdata -, in docs/reference/api.md +:\n%s", diff)
	}
}
