package zookeeper

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func configOf(text string) config {
	c := config{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		c[key] = value
	}
	return c
}

func TestKeepsQuorum(t *testing.T) {
	const three = "server.1=a:1:2 server.2=b:1:2 server.3=c:1:2:participant;3 "
	const five = three + "server.4=d:1:2 server.5=e:1:2 "
	for name, c := range map[string]struct{ config, down, want string }{
		"all serve":              {three, "", "<nil>"},
		"one down":               {three, "3", "only 1 of 3 voters would be left; not serving: server.3 (c)"},
		"an observer is no help": {three + "server.4=d:1:2:observer;3", "3", "only 1 of 3"},
		"an observer may go":     {three + "server.1=a:1:2:observer", "23", "<nil>"},
		"one of five down":       {five, "5", "<nil>"},
		"two voters":             {"server.1=a:1:2 server.2=b:1:2", "", "ALLOW_OUTAGE"},
		"standalone":             {"", "", "these 1 voter(s)"},
		"two groups lost":        {five + "group.1=1:2 group.2=3:4 group.3=5", "3", "only 3 of 5"},
		"one group lost":         {five + "group.1=1:2:3 group.2=4 group.3=5", "23", "<nil>"},
		"too heavy":              {three + "group.1=1:2:3 weight.1=2", "", "ALLOW_OUTAGE"},
	} {
		servers := configOf(c.config).servers()
		for i, s := range servers {
			if strings.Contains(c.down, s.id) {
				servers[i].trouble = errors.New("down")
			}
		}
		if got := fmt.Sprint(keepsQuorum(servers, "1", "zookeeper.env")); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestConfig_Endpoints(t *testing.T) {
	for text, want := range map[string]string{
		"server.1=a:1:2 clientPort=3":                                                                  "{http://127.0.0.1:8080/commands tcp://127.0.0.1:3} {http://a:8080/commands tcp://a:3}",
		"server.1=[2001:db8::1]:1:2;0.0.0.0:3 admin.enableServer=false":                                "{ tcp://127.0.0.1:3} { tcp://[2001:db8::1]:3}",
		"server.1=a:1:2|b:1:2;c:3 admin.serverPort=4 admin.forceHttps=true":                            "{https://127.0.0.1:4/commands tcp://c:3} {https://a:4/commands tcp://c:3}",
		"server.1=a:1:2 secureClientPort=3 secureClientPortAddress=192.0.2.1 admin.enableServer=false": "{ tls://192.0.2.1:3} { tls://a:3}",
	} {
		c := configOf(text)
		s := c.servers()[0]
		if got := fmt.Sprint(c.endpoints(s, ""), c.endpoints(s, s.host)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestParseSrvr(t *testing.T) {
	for text, want := range map[string]string{
		"Zookeeper version: 3.8.0-5a02a05, built on 2022-02-25 08:49 UTC\nZxid: 0x0\nMode: follower\n": "{3.8.0 follower} <nil>",
		"This ZooKeeper instance is not currently serving requests\n":                                  "{ } <nil>",
		"HTTP/1.1 400 Bad Request": `{ } the answer to srvr is "HTTP/1.1 400 Bad Request"`,
	} {
		if got := fmt.Sprint(parseSrvr(text)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRecoverySet(t *testing.T) {
	for _, c := range []struct{ snapshots, logs, want string }{
		{"", "log.1", "[]"},
		{"snapshot.0", "", "[snapshot.0]"},
		{"snapshot.0", "log.1 log.5", "[snapshot.0 log.1 log.5]"},
		{"snapshot.100 snapshot.20.gz snapshot.f", "log.1 log.102 log.11 log.22", "[snapshot.20.gz snapshot.100 log.11 log.22 log.102]"},
	} {
		if got := fmt.Sprint(recoverySet(strings.Fields(c.snapshots), strings.Fields(c.logs))); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestFirstVoter(t *testing.T) {
	for ensemble, want := range map[string]string{
		"server.2=a:2888:3888:participant\nserver.1=b:2888:3888:participant;0.0.0.0:2181\nversion=0": "b:2888",
		"server.1=a:2888:3888:observer\nserver.2=[::2]:2888:3888|c:2889:3889:participant":            "[::2]:2888",
		"": "",
	} {
		if got, err := firstVoter(ensemble); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", ensemble, got, err, want)
		}
	}
}

func TestPeerHosts(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"myid":    "1",
		"zoo.cfg": "dataDir=" + dir + "\ndynamicConfigFile=" + dir + "/dynamic",
		"dynamic": `server.1=a:2888:3888:participant;0.0.0.0:2181
			server.2=[2001:db8::2]:2888:3888
			server.3=192.0.2.3:2888:3888|[2001:db8::3]:2888:3888
			server.4=d:2888:3888:observer;[::]:2181`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	in := driver.NewInstance(recipe.Launch{}, func(key string) string { return map[string]string{"ZOOCFG": dir + "/zoo.cfg"}[key] }, nil)
	if got, want := fmt.Sprint(Driver.Peers(t.Context(), in)), "[a 2001:db8::2 192.0.2.3 d] <nil>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
