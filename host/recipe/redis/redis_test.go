package redis

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestSplitLine(t *testing.T) {
	for line, want := range map[string][]string{
		"  # port 1":                     nil,
		"bind  a\t-::1\r\n":              {"bind", "a", "-::1"},
		`save ""`:                        {"save", ""},
		`requirepass "a \"b\" \x41\n\\"`: {"requirepass", "a \"b\" A\n\\"},
		`requirepass 'it\'s \n'`:         {"requirepass", `it's \n`},
		`user u >"a b" #c`:               {"user", "u", ">a b", "#c"},
	} {
		if got := splitLine(line); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// instanceWith returns a data server whose unit names the file conf. files holds names and contents in turn.
func instanceWith(t *testing.T, options string, env map[string]string, files ...string) *driver.Instance {
	dir := t.TempDir()
	for pair := range slices.Chunk(files, 2) {
		file := filepath.Join(dir, pair[0])
		os.MkdirAll(filepath.Dir(file), 0o700)
		if err := os.WriteFile(file, []byte(pair[1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	l := recipe.Launch{Unit: "a.service", Next: recipe.Process{Args: strings.Fields("/opt/valkey-server conf " + options), Dir: dir}}
	return driver.NewInstance(l, func(key string) string { return env[key] }, nil)
}

func TestEndpoint(t *testing.T) {
	hash := fmt.Sprintf("#%x", sha256.Sum256([]byte("p")))
	for _, c := range []struct {
		conf, other, options string
		env                  map[string]string
		want                 string
	}{
		{want: "127.0.0.1:6379 false :"},
		{conf: "port 1\ninclude oth*\nbind * -::*", other: "PORT 2\nrequirepass p", want: "127.0.0.1:2 false :p"},
		{conf: "port 1", options: "--port 2 --bind ::1 a", want: "[::1]:2 false :"},
		{conf: "port 1\ntls-port 2", want: "127.0.0.1:1 false :"},
		{conf: "port 0\ntls-port 2", want: "127.0.0.1:2 true :"},
		{conf: "port 0\nunixsocket /s", want: "/s false :"},
		{conf: "port 1\ntls-port 2", env: map[string]string{"CLI_OPTIONS": "--tls --user u -a p"}, want: "127.0.0.1:2 true u:p"},
		{conf: "requirepass old", env: map[string]string{"REDIS_HOST": "h", "REDIS_PORT": "3", "REDISCLI_AUTH": "p"}, want: "h:3 false :p"},
		{conf: "requirepass p\nuser default on " + hash + " +@all", want: "127.0.0.1:6379 false :p"},
		{conf: "user default off\nuser r on " + hash + " +@all\nprimaryuser r\nprimaryauth p", want: "127.0.0.1:6379 false r:p"},
		{conf: "user default off\nuser admin on >p +@all", want: "127.0.0.1:6379 false :"},
		{conf: "aclfile other", other: "user default off\nuser app on >a +@all -@dangerous\nuser admin on >p +@all", want: "127.0.0.1:6379 false admin:p"},
		{conf: "aclfile other", other: "user admin on >p +@all\nuser u on >q +info", env: map[string]string{"REDIS_USER": "u"}, want: "127.0.0.1:6379 false u:q"},
		{conf: "include conf", want: "includes itself"},
		{conf: "include absent", want: "set REDIS_CONF"},
		{env: map[string]string{"CLI_OPTIONS": "--scan"}, want: "--scan"},
	} {
		in, e := instanceWith(t, c.options, c.env, "conf", c.conf, "other", c.other), endpoint{}
		config, err := serverKind.ownConfig(in)
		if err == nil {
			e, err = serverKind.endpoint(in, config)
		}
		if got := fmt.Sprintf("%s %t %s:%s", e.address, e.secure, e.user, e.password); err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %s, %v; want %s", c.conf, got, err, c.want)
		}
	}
}

func TestBeforeRollback_SharedDirectory(t *testing.T) {
	t.Setenv("PATH", "") // without a checker no file counts as readable
	in := instanceWith(t, "", nil, "conf", "dir data\nslaveof h 1\nlatency-tracking-info-percentiles 50 99 99.9\ndbfilename a.rdb\nappendfilename a\n",
		"data/a.rdb", "", "data/b.rdb", "", "data/appendonlydir/a.1.base.rdb", "", "data/appendonlydir/a.manifest", "", "data/appendonlydir/b.1.base.rdb", "")
	if err := beforeRollback(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string]int{"a.rdb": 0, "a.rdb.*": 1, "b.rdb": 1, "appendonlydir/*": 1, "appendonlydir.*/a.*": 2} {
		if got, _ := filepath.Glob(in.Next.Dir + "/data/" + pattern); len(got) != want {
			t.Errorf("%s matches %q, want %d files", pattern, got, want)
		}
	}
	if text, _ := os.ReadFile(in.Next.Dir + "/conf"); string(text) != "dir data\nslaveof h 1\ndbfilename a.rdb\nappendfilename a\n" {
		t.Errorf("the configuration is %q", text)
	}
}

// seen returns Sentinel's descriptions of instances, from words such as "a=100" (a priority) and "b=0,down".
func seen(words string) (all []fields) {
	for word := range strings.FieldsSeq(words) {
		word, down := strings.CutSuffix(word, ",down")
		name, priority, _ := strings.Cut(word, "=")
		f := fields{"name": name, "ip": name, "port": "1", "runid": name, "slave-priority": priority, "flags": "slave", "master-link-status": "ok"}
		if down {
			f["last-ok-ping-reply"] = "5001"
		}
		all = append(all, f)
	}
	return all
}

func TestKeepsCandidate(t *testing.T) {
	for _, c := range []struct {
		role, replicas string
		spared         bool
	}{
		{"master", "a=1", true}, {"master", "", false}, {"master", "a=0", false}, {"master", "a=1,down", false},
		{"slave", "self=1", true}, {"slave", "self=1 a=0", true}, {"slave", "self=1 a=1,down", false}, {"slave", "self=1 a=1,down b=1", true},
	} {
		if err := keepsCandidate(fields{"role": c.role, "run_id": "self"}, seen(c.replicas)); (err == nil) != c.spared {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestKeepsQuorum(t *testing.T) {
	for _, c := range []struct {
		quorum, others string
		spared         bool
	}{
		{"2", "a", true}, {"3", "a b", true}, {"1", "a b,down", false}, {"2", "a b c d,down", true}, {"4", "a b c d,down", false}, {"2", "a b c,down", false},
	} {
		if err := keepsQuorum(fields{"quorum": c.quorum}, seen(c.others)); (err == nil) != c.spared {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestCandidates(t *testing.T) {
	got := candidates(seen("plain frozen backup new"), seen("plain=1 frozen=1,down backup=0 detached=1 stopped=1,down"))
	if want := []string{"detached:1", "frozen:1", "new:1", "plain:1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPassedOver(t *testing.T) {
	for replicas, want := range map[string]string{
		"c=5 a=5 b=5": "cb", "a=5 b=1": "", "a=0 b=5 c=5": "c", "a=5,down b=5": "", "a=5 b=1000000005": "b", "a=5 a=5": "",
	} {
		got := ""
		for _, r := range passedOver(seen(replicas), func(r fields) int { return int(r["ip"][0]) }) {
			got += r["name"]
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", replicas, got, want)
		}
	}
}

func TestCopySnapshot(t *testing.T) {
	for _, c := range []struct{ header, stream, want string }{
		{"$4", "datamore", "data"}, {"$EOF:mark", "dmatamark", "dmata"}, {"$EOF:mark", "datamar", "incomplete"}, {"$9", "data", "EOF"}, {"-NOPERM", "", "NOPERM"},
	} {
		var got strings.Builder
		if err := copySnapshot(&got, iotest.OneByteReader(strings.NewReader(c.stream)), c.header); err == nil && got.String() != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %q, %v", c, &got, err)
		}
	}
}

func TestAdapt_Valkey(t *testing.T) {
	text, _ := recipe.Text("redis")
	l := recipe.Launch{Next: recipe.Process{Args: []string{"/opt/valkey-server", "conf"}}}
	got := serverKind.adapt(string(text), l)
	if !strings.Contains(got, "files:\n      /opt/valkey-server: dist/valkey-server\n    running") || sentinelKind.adapt(got, l) != got {
		t.Error(got)
	}
}

func TestCheckFiles_Remedy(t *testing.T) {
	for file, want := range map[string]string{
		"/etc/absent.conf": "move", "/etc/absent/redis.conf": "let its user write", "": "start it with",
	} {
		s := server{in: &driver.Instance{}, state: fields{"config_file": file}}
		if got := fmt.Sprint(s.checkFiles(t.Context())); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}
