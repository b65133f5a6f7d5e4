package postgresql

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
)

func launch(next, running string) recipe.Launch {
	return recipe.Launch{Next: recipe.Process{Args: strings.Fields(next), Env: []string{"PGDATA=/env"}, Dir: "/home"}, Running: recipe.Process{Args: strings.Fields(running)}}
}

func TestLayoutOf(t *testing.T) {
	for _, c := range []struct {
		next, running string
		want          layout
	}{
		{"/usr/bin/pg_ctlcluster --skip-systemctl-redirect 17-my-orders start", "", layout{debianProgram("17"), "/etc/postgresql/17/my-orders", ""}},
		{"/usr/pgsql-16/bin/postmaster -D /data", "", layout{"/usr/pgsql-16/bin/postgres", "/data", ""}},
		{"/opt/bin/pg_ctl start --pgdata=data", "", layout{"/opt/bin/postgres", "/home/data", ""}},
		{"/opt/bin/postgres -c config_file=/etc/pg.conf", "", layout{"/opt/bin/postgres", "/env", "/etc/pg.conf"}},
		{"/bin/sh start.sh", "/opt/bin/postgres -D/data", layout{"/opt/bin/postgres", "/data", ""}},
		{"/usr/bin/patroni a.yml", "python3 /usr/bin/patroni a.yml", layout{}},
	} {
		l := launch(c.next, c.running)
		if got := layoutOf(l); got != c.want || starts(l) != (got != layout{}) {
			t.Errorf("%s: got %+v and starts %t, want %+v", c.next, got, starts(l), c.want)
		}
	}
}

func TestRunByPatroni(t *testing.T) {
	server, patroni := recipe.Launch{Running: recipe.Process{Dir: t.TempDir()}}, []recipe.Launch{launch("", "python3 /usr/bin/patroni a.yml")}
	if runByPatroni(server, patroni) {
		t.Error("another server counts as Patroni's")
	}
	os.WriteFile(server.Running.Dir+"/patroni.dynamic.json", nil, 0o600)
	if !runByPatroni(server, patroni) || runByPatroni(server, nil) {
		t.Error("the server must count as Patroni's only while that runs")
	}
}

func TestAdaptFiles(t *testing.T) {
	text, _ := recipe.Text("postgresql")
	for program, want := range map[string]string{
		debianProgram("15"):          string(text),
		debianProgram("17"):          "  /usr/share/postgresql/17:\n    - postgresql-17_$VERSION-*.deb\n    - postgresql-client-17_",
		"/usr/pgsql-16/bin/postgres": "from: 16.x\nrollback: always\nunit: postgresql@15-main.service\nuser: postgres\nfiles:\n  /usr/pgsql-16: dist\n\n",
		"/usr/bin/postgres":          "  /usr/bin/postgres: dist/bin/postgres\n\n",
	} {
		if got := AdaptFiles(string(text), program, t.TempDir()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", program, got)
		}
	}
}

func TestListener(t *testing.T) {
	for text, want := range map[string]string{"1\n/d\n2\n5433\n/run/pg\n*\n": "/run/pg 5433", "1\n/d\n2\n5433\n\n*\n": "127.0.0.1 5433", "1\n/d\n": " "} {
		if host, port := listener(text); host+" "+port != want {
			t.Errorf("%q: got %s %s", text, host, port)
		}
	}
}

func TestUpstreamConfig(t *testing.T) {
	for r, want := range map[role]string{
		{Conninfo: "host=a,b user=u password='p q' gssencmode=prefer sslcompression=0", SenderHost: "b", SenderPort: 7}: "u:p q@b:7/postgres map[application_name:walreceiver]",
		{Conninfo: "postgresql://u:p@a:1,b:2/?application_name=west", SenderHost: "/my dir", SenderPort: 2}:             "u:p@/my dir:2/postgres map[application_name:west]",
		{Conninfo: "postgres://u:p@a:1", ClusterName: "15/main"}:                                                        "u:p@a:1/postgres map[application_name:15/main]",
		{Conninfo: "hostaddr=192.0.2.1 port=1 user=u password=p"}:                                                       "u:p@192.0.2.1:1/postgres map[application_name:walreceiver]",
	} {
		c, err := r.upstreamConfig("dbname=postgres ")
		if err != nil {
			t.Fatal(r.Conninfo, err)
		}
		if got := fmt.Sprintf("%s:%s@%s:%d/%s %v", c.User, c.Password, c.Host, c.Port, c.Database, c.RuntimeParams); got != want {
			t.Errorf("%s: got %s, want %s", r.Conninfo, got, want)
		}
	}
}

func TestNeededStandbys(t *testing.T) {
	for names, want := range map[string]int{"a, b": 1, "*": 1, "2 (*)": 2, " first 3(a,b,c)": 3, "ANY 2 (a, b)": 2, `"2 (a)"`: 1} {
		if got := neededStandbys(names); got != want {
			t.Errorf("%s: got %d, want %d", names, got, want)
		}
	}
}

func TestStreamedLately(t *testing.T) {
	dir := t.TempDir()
	os.Mkdir(dir+"/pg_stat_tmp", 0o700)
	idle := health{DataDir: dir}
	if idle.streamedLately() || !(health{DataDir: dir, Streaming: true}).streamedLately() || !idle.streamedLately() {
		t.Error("a probe must remember that the standby has streamed")
	}
	if (health{DataDir: dir, Started: time.Now().Add(time.Hour).UnixMicro()}).streamedLately() {
		t.Error("streaming before the start counts")
	}
	os.Chtimes(dir+"/pg_stat_tmp/theseus-streaming", time.Time{}, time.Now().Add(-2*time.Minute))
	if idle.streamedLately() {
		t.Error("streaming of two minutes ago counts")
	}
}
