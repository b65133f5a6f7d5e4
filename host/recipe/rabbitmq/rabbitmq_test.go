package rabbitmq

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestStatus_Spares(t *testing.T) {
	for _, c := range []struct {
		change  string
		drained bool
		want    string
	}{
		{`{}`, false, "<nil>"},
		{`{"running_nodes": ["a", "b"]}`, false, "only 1 of 3 nodes would be left; down or under maintenance: c"},
		{`{"running_nodes": ["a", "b"]}`, true, "only 1 of 3"},
		{`{"maintenance_status": {"b": "under maintenance"}}`, false, "only 1 of 3"},
		{`{"maintenance_status": {"a": "under maintenance"}}`, true, "<nil>"},
		{`{"ram_nodes": ["d", "e"], "running_nodes": ["a", "b", "c", "d"]}`, false, "<nil>"},
		{`{"disk_nodes": ["a", "b"]}`, false, "ALLOW_OUTAGE"},
		{`{"alarms": [{"node": "b", "type": "resource_limit", "resource": "disk"}]}`, false, "b has an alarm (resource_limit disk)"},
		{`{"partitions": {"a": ["c"]}}`, false, "a is partitioned from c"},
	} {
		s := status{Disk: []string{"a", "b", "c"}, Running: []string{"a", "b", "c"}}
		if err := json.Unmarshal([]byte(c.change), &s); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.spares(c.drained, "rabbitmq.env")); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.change, got, c.want)
		}
	}
}

func TestCheckStep(t *testing.T) {
	off, trial, khepri := featureFlag{"off", "disabled", "stable"}, featureFlag{"trial", "disabled", "experimental"}, featureFlag{"khepri_db", "enabled", "experimental"}
	for _, c := range []struct {
		from, to string
		flag     featureFlag
		want     string
	}{
		{"3.12.13", "3.12.14", off, "<nil>"},
		{"3.12.13", "3.13.0", off, "not enabled: off: run"},
		{"3.12.13", "4.12.0", off, "not enabled: off: run"},
		{"3.12.13", "3.13.0", trial, "<nil>"},
		{"3.12.13", "4.0.5", trial, "upgrade to 3.13.0"},
		{"3.11.17", "3.12.0", trial, "upgrade to 3.11.18"},
		{"3.13.7", "4.2.5", trial, "<nil>"},
		{"4.1.3", "4.3.0", trial, "upgrade to 4.2.0"},
		{"3.13.7", "4.2.5", khepri, "Khepri"},
		{"4.1.3", "4.2.5", khepri, "<nil>"},
	} {
		if got := fmt.Sprint(checkStep(semver.MustParse(c.from), semver.MustParse(c.to), []featureFlag{c.flag})); !strings.Contains(got, c.want) {
			t.Errorf("%s to %s: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

func TestCheckErlang(t *testing.T) {
	tree := t.TempDir()
	next := recipe.Process{Args: []string{"/rabbitmq-server"}, Env: []string{"HOME=" + tree}}
	in := driver.NewInstance(recipe.Launch{Next: next}, func(key string) string { return map[string]string{"THESEUS_NEW": tree}[key] }, nil)
	for erl, want := range map[string]string{"true": "<nil>", "echo too old; false": "exit status 1: too old"} {
		for name, text := range map[string]string{"rabbitmq-env": "PATH=$HOME", "erl": "#!/bin/sh\n" + erl} {
			if err := os.WriteFile(filepath.Join(tree, name), []byte(text), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if got := fmt.Sprint(checkErlang(t.Context(), in)); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestConfig_URL(t *testing.T) {
	for text, want := range map[string]string{
		"# listeners.tcp.default = 1\nlisteners.ssl.default = 5671": "",
		"listeners.tcp.default = 5673 # moved":                      "amqp://127.0.0.1:5673",
		"listeners.tcp.1 = :::5673":                                 "amqp://[::1]:5673",
		"listeners.tcp = none\nlisteners.ssl.1 = 192.0.2.1:5671":    "amqps://192.0.2.1:5671",
		"listeners.tcp.1 = 1\nexport NODE_PORT=\"2\"":               "amqp://127.0.0.1:2",
	} {
		c := config{}
		if c.parse(text, "a file"); c.url().Value != want {
			t.Errorf("%q: got %q, want %q", text, c.url().Value, want)
		}
	}
}

func TestReadVersion(t *testing.T) {
	const header = "\x01\x00\x00\x00\x00\x00\x14"
	for answer, want := range map[string]string{
		header + "\x07versionS\x00\x00\x00\x063.10.8\x00": "3.10.8",
		header + "\x07versionS\x00\x00\x00\x063.10":       "",
		"HTTP/1.1 400 Bad Request\r\n":                    "",
		"":                                                "",
	} {
		if got, err := readVersion(strings.NewReader(answer)); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", answer, got, err, want)
		}
	}
}

func TestNote_EndsWithProcess(t *testing.T) {
	dir := t.TempDir()
	process := func(pid int, invocation string) *driver.Instance {
		running := recipe.Process{PID: pid, Args: []string{"beam.smp"}, Env: []string{"HOME=" + dir, "INVOCATION_ID=" + invocation}}
		return driver.NewInstance(recipe.Launch{Running: running}, func(string) string { return "" }, nil)
	}
	n := noteOf(process(7, "a"))
	n.Drained = true
	if err := n.save(process(7, "a")); err != nil || !noteOf(process(7, "a")).Drained {
		t.Fatalf("the note was not kept: %v", err)
	}
	if noteOf(process(7, "b")).Drained || noteOf(process(0, "a")).Drained {
		t.Error("a restarted or stopped node counts as drained")
	}
}

func TestKnock_NodeResets(t *testing.T) {
	node, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 13, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	go func() {
		if c, err := node.AcceptTCP(); err == nil {
			io.Copy(io.Discard, c)
			c.SetLinger(0)
			c.Close()
		}
	}()
	c, err := net.DialTCP("tcp", nil, node.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := knock(c); err != nil {
		t.Error(err)
	}
}

func TestPeerHosts(t *testing.T) {
	const answer = `{"disk_nodes": ["rabbit@a", "orders@b.example.com"], "ram_nodes": ["rabbit@192.0.2.3"], "running_nodes": ["rabbit@a"]}`
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/rabbitmqctl", []byte("#!/bin/sh\n[ $2 = cluster_status ] && echo '"+answer+"'"), 0o755); err != nil {
		t.Fatal(err)
	}
	next := recipe.Process{Args: []string{dir + "/rabbitmq-server"}, Env: []string{"HOME=" + dir}}
	in := driver.NewInstance(recipe.Launch{Next: next, CallLimit: time.Hour}, func(string) string { return "" }, nil)
	if got, want := fmt.Sprint(Driver.Peers(t.Context(), in)), "[a b.example.com 192.0.2.3] <nil>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
