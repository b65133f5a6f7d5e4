package nats

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
)

func TestGroup_Spares(t *testing.T) {
	self, current := replica{Name: "self", Current: true}, replica{Name: "c", Current: true}
	led := func(leader string, replicas ...replica) group {
		return group{cluster: cluster{Leader: leader, Replicas: replicas}}
	}
	for name, c := range map[string]struct {
		group
		want string
	}{
		"follower":           {led("b", self, current), "<nil>"},
		"leader":             {led("self", current, current), "<nil>"},
		"self behind":        {led("b", replica{Name: "self"}, current), "<nil>"},
		"peer behind":        {led("b", self, replica{Name: "c"}), "only 1 of 3"},
		"peer has just left": {led("self", current, replica{"d", true, true}), "offline or behind: d"},
		"five, one down":     {led("b", self, current, current, replica{}), "<nil>"},
		"four, one down":     {led("b", self, current, replica{}), "only 2 of 4"},
		"peer never seen":    {group{cluster: cluster{"b", 3, []replica{self}}}, "only 1 of 3"},
		"no leader":          {led("", current, current), "has no leader"},
		"two replicas":       {led("b", self), "has two replicas"},
		"one in files":       {led("self"), "<nil>"},
		"one in memory":      {group{inMemory: true}, "would lose its messages"},
	} {
		if got := fmt.Sprint(c.spares("self", "nats.env")); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestConfig(t *testing.T) {
	for _, c := range []struct{ text, flags, url, password string }{
		{text: "port: 4222"},
		{text: "http_port: 8222", url: "http://127.0.0.1:8222"},
		{text: "listen: 192.0.2.1:4222\nHTTP: 8222\nhttp_base_path: nats", url: "http://192.0.2.1:8222/nats"},
		{text: "host: 192.0.2.1\nhttps: $MONITOR", url: "https://n1:8443"},
		{text: "http_port: 8222\naccounts: [A]", flags: "-m 9 -a ::", url: "http://[::1]:9"},
		{text: `accounts {$SYS {users: [{user: a, password: "$2a$11$x"}, {user: b, pass: plain}]}}`, password: "plain"},
		{text: "system_account: OPS\naccounts {APP {users: [{user: a, password: app}]}, OPS {users: [{user: b, password: ops}]}}", password: "ops"},
	} {
		file := filepath.Join(t.TempDir(), "nats.conf")
		if err := os.WriteFile(file, []byte(c.text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		config, err := readConfig(file, []string{`MONITOR="n1:8443"`})
		_, password := config.systemUser()
		if url := config.monitorURL(recipe.Process{Args: strings.Fields(c.flags)}.Flag); err != nil || url != c.url || password != c.password {
			t.Errorf("%q: got %q, %q, %v; want %q, %q", c.text, url, password, err, c.url, c.password)
		}
	}
}
