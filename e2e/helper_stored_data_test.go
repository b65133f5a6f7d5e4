package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// oddParams are values that a careless conversion would change.
var oddParams = map[string]string{
	"text":    `"Müller <&> \u2028 \"quoted\" \ud83d\ude00"`,
	"number":  `12345678901234567890`,
	"decimal": `1.10`,
	"a/tree":  `{"b":[1,2.5,null,true,{"c":"d"}],"":{}}`,
	"5kB":     `"` + strings.Repeat("x", 5000) + `"`,
}

// largestParam returns a large value that a release accepts. Level 3 had no limit of 512 KiB.
func largestParam(r released.Release) string {
	size := 500_000
	if r.Level == 3 {
		size = 600_000
	}
	return `"` + strings.Repeat("y", size) + `"`
}

// populate stores data of every kind, with the API and the CLI of the running release.
// Profiles that the checks compare have names that begin with "kept".
func populate(t *testing.T, c *lab.Cluster, r released.Release) {
	t.Helper()
	ctx, m := testContext(t), c.Members[0]
	send := func(method, path, body string, status int) {
		t.Helper()
		a, err := c.Do(ctx, m, lab.Text(method, "/api/v3"+path, "", body))
		answered(t, a, err, status)
	}
	for _, name := range []string{"kept", "kept empty", "kept-Zürich_1.0", "kept-deleted", "kept-large"} {
		check(t, c.CreateProfile(ctx, m, name))
	}
	for key, value := range oddParams {
		send("POST", "/profiles/kept/params/"+key, value, http.StatusOK)
	}
	send("POST", "/profiles/kept-large/params/value", largestParam(r), http.StatusOK)
	if r.Level == 3 { // level 3 had no limit of 1 MiB on a profile
		send("POST", "/profiles/kept-large/params/second", largestParam(r), http.StatusOK)
		send("POST", "/profiles/kept-large/params/third", largestParam(r), http.StatusOK)
	}
	send("PUT", "/profiles/"+url.PathEscape("kept-Zürich_1.0"), `{"Name":"kept-Zürich_1.0","Description":"two\nlines","Meta":{"color":"blue"}}`, http.StatusOK)
	send("DELETE", "/profiles/kept-deleted", "", http.StatusOK)
	if r.Level >= 6 {
		send("POST", "/users", `{"Name":"olga","Roles":["operator"]}`, http.StatusCreated)
	}
	must[string](t)(c.CLI(ctx, m, "jobs", "run", "verify", "--follow"))
}

const (
	historyList = "system/upgrade/history"
	auditList   = "audit"
)

// stored is what a cluster keeps, in a form that does not depend on its version.
type stored struct {
	backup  string            // the file that the records were read from
	records map[string]string // the bytes of profiles and users, by kind and key
	lists   map[string][]string
}

// storedIn takes a backup with the CLI that the cluster began with, and reads the lists that
// are not in a backup. The login token that it uses is itself stored data.
func storedIn(t *testing.T, c *lab.Cluster, m *lab.Member) stored {
	t.Helper()
	ctx := testContext(t)
	s := stored{backup: filepath.Join(t.TempDir(), "backup"), records: map[string]string{}, lists: map[string][]string{}}
	must[string](t)(c.CLI(ctx, m, "backup", "create", "--to", s.backup))
	_, err := export.ReadBackup(bytes.NewReader(must[[]byte](t)(os.ReadFile(s.backup))), func(_ model.BackupHeader, r export.Record) error {
		if r.Bucket == export.Users || r.Bucket == export.Profiles && bytes.HasPrefix(r.Key, []byte("kept")) {
			s.records[r.Bucket+"/"+string(r.Key)] = string(r.Value)
		}
		return nil
	})
	check(t, err)
	for list, fields := range map[string][]string{
		auditList:   {"index", "at", "by", "from", "through", "what"},
		"jobs":      {"id", "action", "state", "made", "ended"},
		"backups":   {"name", "sha256", "size"},
		historyList: {"id", "from", "to", "started", "ended"},
	} {
		for _, item := range listed(t, c, m, list) {
			var line []string
			for _, field := range fields {
				if item[field] == nil {
					t.Fatalf("an item of %s has no field %s, only %v", list, field, slices.Sorted(maps.Keys(item)))
				}
				line = append(line, string(item[field]))
			}
			s.lists[list] = append(s.lists[list], strings.Join(line, " "))
		}
	}
	if len(s.records) < 5 {
		t.Fatalf("the backup has only the records %v", slices.Sorted(maps.Keys(s.records)))
	}
	return s
}

type listItem map[string]json.RawMessage

// listed returns all items of a list of the API.
func listed(t *testing.T, c *lab.Cluster, m *lab.Member, list string) (items []listItem) {
	t.Helper()
	ctx, path := testContext(t), "/api/v3/"+list
	switch list {
	case "backups":
		var answer struct{ Backups []listItem }
		check(t, c.Get(ctx, m, path, &answer))
		return answer.Backups
	case auditList:
		for before := ""; ; before = "&before=" + string(items[len(items)-1]["index"]) {
			var page []listItem
			check(t, c.Get(ctx, m, path+"?limit=1000&consistent=true"+before, &page))
			if items = append(items, page...); len(page) < 1000 {
				return items
			}
		}
	}
	check(t, c.Get(ctx, m, path+"?consistent=true", &items))
	return items
}

// sameRecords checks that the profiles and users are the same, byte for byte.
func (s stored) sameRecords(t *testing.T, when string, now stored) {
	t.Helper()
	if diff := cmp.Diff(s.records, now.records); diff != "" {
		t.Errorf("%s the records differ: %.2000s", when, diff)
	}
}

// keptBy checks that m still has all the data in s, and returns m's current data.
func (s stored) keptBy(t *testing.T, when string, c *lab.Cluster, m *lab.Member) stored {
	t.Helper()
	now := storedIn(t, c, m)
	when = fmt.Sprintf("%s, on %s,", when, m.Name)
	s.sameRecords(t, when, now)
	for list, items := range s.lists {
		for _, item := range items {
			if !slices.Contains(now.lists[list], item) {
				t.Errorf("%s %s lacks %s", when, list, item)
			}
		}
	}
	return now
}
