package manifest

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
)

const minimal = `name: pg
version: 15.20
unit: pg.service
running-version: pg -V
healthy: true
files:
  /usr/bin/pg: dist/pg
`

const several = `name: redis
version: 7.0.15
from: ">= 6.2"
rollback: until-leader
timeout: 90s
user: redis
unit: redis-server
running-version: v
healthy: h
leader: l
backup: |
  a "b" \
    ü
services:
  - files:
      /usr/lib/redis: [a.deb, b.deb]
      /usr/bin/redis: r
  - name: sentinel
    version: 7.1
    start: up
    stop: down
    rollback: always
    leader:
    backup: ""
    files: {/usr/bin/redis-sentinel: s}
`

func mustParse(t *testing.T, text, version string) Source {
	t.Helper()
	s, err := ParseSource([]byte(text), version)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestParseSource_Defaults(t *testing.T) {
	want := Manifest{Name: "pg", Version: "15.20", Services: []Service{{Name: "pg", Version: "15.20", Paths: []string{"/usr/bin/pg"}, Unit: "pg.service",
		Timeout: 5 * time.Minute, Commands: map[Command]string{RunningVersion: "pg -V", Healthy: "true"}}}}
	for _, text := range []string{minimal, "---\n" + minimal + "...\n", minimal + "---\n# nothing\n"} {
		if diff := cmp.Diff(want, mustParse(t, text, "").Manifest); diff != "" {
			t.Error(diff)
		}
	}
}

func TestParseSource_Inheritance(t *testing.T) {
	want := Source{Manifest: Manifest{Name: "redis", Version: "7.0.15", Services: []Service{
		{Name: "redis", Version: "7.0.15", Paths: []string{"/usr/bin/redis", "/usr/lib/redis"}, Unit: "redis-server.service", User: "redis",
			From: ">= 6.2", Rollback: model.RollbackUntilLeader, Timeout: 90 * time.Second,
			Commands: map[Command]string{RunningVersion: "v", Healthy: "h", Leader: "l", Backup: "a \"b\" \\\n  ü\n"}},
		{Name: "sentinel", Version: "7.1", Paths: []string{"/usr/bin/redis-sentinel"}, User: "redis",
			From: ">= 6.2", Rollback: model.RollbackAlways, Timeout: 90 * time.Second,
			Commands: map[Command]string{RunningVersion: "v", Healthy: "h", Start: "up", Stop: "down"}},
	}}, Files: map[string][]Origin{"/usr/lib/redis": {{"a.deb", 16}, {"b.deb", 16}},
		"/usr/bin/redis": {{"r", 17}}, "/usr/bin/redis-sentinel": {{"s", 25}}}}
	if diff := cmp.Diff(want, mustParse(t, several, "")); diff != "" {
		t.Error(diff)
	}
}

func TestParseSource_VersionOverride(t *testing.T) {
	s := mustParse(t, several, "7.2.0")
	if s.Version != "7.2.0" || s.Services[0].Version != "7.2.0" || s.Services[1].Version != "7.1" {
		t.Errorf("got %+v", s.Manifest)
	}
	if _, err := ParseSource([]byte(minimal), "latest"); err == nil {
		t.Error("the version latest was accepted")
	}
}

func TestParseSource_Errors(t *testing.T) {
	with := func(old, replacement string) string { return strings.Replace(minimal, old, replacement, 1) }
	for want, text := range map[string]string{
		`expected fields such as`:                                      "# nothing\n",
		`field "name": it is missing`:                                  "{}",
		`line 5: mapping values are not allowed`:                       with("true", "echo a: b"),
		`line 1: a Markdown code fence`:                                "```yaml\n" + minimal + "```\n",
		`line 1: it has a no-break space`:                              with(": ", ":\u00a0"),
		`line 8: a second YAML document`:                               minimal + "---\nname: b\n",
		`line 8, field "name": it is already set in line 1`:            minimal + "name: b\n",
		`line 8, field "helthy": there is no such field`:               minimal + "helthy: b\n",
		`line 8, field "paths": there is no such field`:                minimal + "paths: [/a]\n",
		`line 7, field "/usr/bin/pg": a host path belongs`:             with("  /usr", "/usr"),
		`line 5, field "healthy": YAML anchors`:                        with("true", "&a true"),
		`line 5, field "healthy": YAML reads a leading "!"`:            with("true", "! grep -q down f"),
		`line 2, field "version": YAML reads a leading "!"`:            with("15.20", "!!binary MTUuMjA="),
		`line 5, field "healthy": expected a string`:                   with("true", "[ -e f ]"),
		`line 5, field "healthy": it has no value`:                     with("true", ""),
		`line 5, field "healthy": it contains a NUL`:                   with("true", `"a\0"`),
		`field "healthy": it is missing`:                               with("healthy: true\n", ""),
		`field "running-version": it is missing`:                       with("running-version: pg -V\n", ""),
		`field "files": it is missing`:                                 with("files:\n  /usr/bin/pg: dist/pg\n", ""),
		`field "unit": it is missing`:                                  with("unit: pg.service\n", ""),
		`field "stop": it is missing`:                                  with("unit:", "start:"),
		`line 3, field "unit": the service also has`:                   minimal + "start: a\nstop: b\n",
		`line 3, field "unit": "--now" is not`:                         with("pg.service", "--now"),
		`line 3, field "unit": "pg@.service" is not`:                   with("pg.service", "pg@.service"),
		`line 3, field "unit": "pg.socket" is not`:                     with("pg.service", "pg.socket"),
		`line 3, field "unit": theseusd is upgraded`:                   with("pg.service", "theseusd"),
		`line 1, field "name": theseus is reserved`:                    with("pg", "theseus"),
		`line 1, field "name": "../pg" is not`:                         with("pg", "../pg"),
		`line 1, field "name": "Pg" is not`:                            with("pg", "Pg"),
		`line 2, field "version": "fifteen" is not`:                    with("15.20", "fifteen"),
		`line 2, field "version": "1.2.x.y" is not`:                    with("15.20", "1.2.x.y"),
		`line 8, field "from": "old" is not`:                           minimal + "from: old\n",
		`line 8, field "rollback": "no" is not`:                        minimal + "rollback: no\n",
		`line 8, field "rollback": until-leader needs`:                 minimal + "rollback: until-leader\n",
		`line 8, field "hand-over": it runs only on the leader`:        minimal + "hand-over: a\n",
		`line 8, field "unprepare": this command undoes prepare`:       minimal + "unprepare: a\n",
		`line 8, field "timeout": "30" is not`:                         minimal + "timeout: 30\n",
		`line 8, field "max-unavailable": "0" is not a valid limit`:    minimal + "max-unavailable: 0\n",
		`line 8, field "probe-timeout": "10" is not a duration`:        minimal + "probe-timeout: 10\n",
		`line 8, field "failure-threshold": "0" is not a number`:       minimal + "failure-threshold: 0\n",
		`line 8, field "max-unavailable": "101%" is not a valid limit`: minimal + "max-unavailable: 101%\n",
		`line 8, field "max-unavailable": a service with a leader`:     minimal + "max-unavailable: 2\nleader: exit 0\n",
		`line 8, field "timeout": "0s" is not`:                         minimal + "timeout: 0s\n",
		`line 8, field "user": "a b" is not`:                           minimal + "user: a b\n",
		`line 6, field "files": map each host path`:                    with("/usr/bin/pg: dist/pg", "- /usr/bin/pg"),
		`line 7, field "/usr/bin/pg": it has no source`:                with("dist/pg", "[]"),
		`line 8, field "files": "bin/pg" is not absolute`:              minimal + "  bin/pg: a\n",
		`line 8, field "files": "/a/../b" is not in its shortest`:      minimal + "  /a/../b: a\n",
		`line 8, field "files": "/a\n" is not a usable path`:           minimal + "  \"/a\\n\": a\n",
		`line 8, field "files": /usr/bin overlaps /usr/bin/pg`:         minimal + "  /usr/bin: a\n",
		`line 8, field "files": / overlaps`:                            minimal + "  /: a\n",
		`line 8, field "files": /usr/lib overlaps /usr/lib/these`:      minimal + "  /usr/lib: a\n",
		`line 8, field "files": /etc/theseus/a overlaps`:               minimal + "  /etc/theseus/a: a\n",
		`line 8, field "services": expected a list`:                    minimal + "services: []\n",
		`line 9, field "services": expected the fields`:                minimal + "services:\n- a\n",
		`line 9, field "services": there is no such field`:             minimal + "services:\n- services: []\n",
		`line 10, field "name": two services are called pg`:            minimal + "services:\n- name: pg\n- unit: b\n",
		`line 3, field "unit": a and b both have the unit`:             minimal + "services:\n- name: a\n- name: b\n",
		`line 7, field "files": /usr/bin/pg already belongs to a`:      minimal + "services:\n- name: a\n- {name: b, unit: b}\n",
		`line 9, field "healthy": it is missing`:                       minimal + "services:\n- healthy:\n",
	} {
		if _, err := ParseSource([]byte(text), ""); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestParse_Errors(t *testing.T) {
	packed := string(mustParse(t, minimal, "").Format())
	for want, text := range map[string]string{
		`field "files": this version of Theseus does not know this field`: minimal,
		`field "paths": "/../pg" is not in its shortest form`:             strings.Replace(packed, "/usr/bin/pg", "/../pg", 1),
		`field "platform": "amd64" is not`:                                packed + "    platform: amd64\n",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestIsService(t *testing.T) {
	for text, want := range map[string]bool{
		"name: a\nservices: []\n": true, "name: theseus\nservices: []\n": false, "name: a\n": false, "[": false,
	} {
		if got := IsService([]byte(text)); got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

// FuzzFormat checks that any source manifest keeps its meaning when it is formatted for a package.
func FuzzFormat(f *testing.F) {
	f.Add(minimal + `check: "! \t\e\u2028\U0001F600\x80"`)
	f.Add(several)
	f.Fuzz(func(t *testing.T, text string) {
		source, err := ParseSource([]byte(text), "")
		if err != nil {
			return
		}
		source.Services[0].Platform = "linux/arm64"
		got, err := Parse(source.Format())
		if diff := cmp.Diff(source.Manifest, got); err != nil || diff != "" || !IsService(source.Format()) {
			t.Errorf("%v\n%s", err, diff)
		}
	})
}
