package instance

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func TestProbe_Cluster(t *testing.T) {
	type testCase struct {
		recipe, command, env string
		down                 bool
		want, reason         string
	}
	longest := strings.Repeat("é", 64)
	fakehost.Each(t, map[string]testCase{
		"recipe":               {recipe: "etcd", want: "of the recipe"},
		"recipe without peers": {recipe: "nginx"},
		"own command":          {recipe: "etcd", command: "echo ' own '", want: "own"},
		"override":             {command: "echo own", env: "CLUSTER=clone", want: "clone"},
		"override while down":  {env: "CLUSTER=web", down: true, want: "web"},
		"bad override":         {command: "echo own", env: "CLUSTER=a\tb", reason: "CLUSTER in the env file is not one line of printable text"},
		"down":                 {command: "echo own", down: true},
		"longest":              {command: "echo " + longest, want: longest},
		"too long":             {command: "echo x" + longest, reason: "the output of cluster has more than 128 bytes"},
		"two lines":            {command: "echo a; echo b", reason: "the output of cluster is not one line of printable text"},
		"not UTF-8":            {command: `printf 'a\377'`, reason: "the output of cluster is not one line of printable text"},
		"empty":                {command: "echo", reason: "the output of cluster is empty"},
		"failure":              {command: "echo a; false", reason: "cluster failed (exit status 1): a"},
		"secret":               {command: "echo $TOKEN", env: "TOKEN=hunter2", reason: "the output of cluster contains a secret of the env file"},
	}, func(h *fakehost.Host, c testCase) {
		h.Prints("theseus cluster", "of the recipe")
		m := manifest.Service{Timeout: time.Hour, Commands: map[manifest.Command]string{
			manifest.Healthy: "theseus recipe " + c.recipe + " healthy", manifest.Cluster: c.command}}
		p := host.Probe{Healthy: !c.down}
		for late := time.Now().Add(5 * time.Minute); time.Now().Before(late); time.Sleep(10 * time.Millisecond) {
			Runner{env: shell.Env{c.env}}.addCluster(h.Context(), h.Name(), m, &p)
			if p.Cluster+p.NoCluster != "" || c.want+c.reason == "" {
				break
			}
		}
		fakehost.Equal(h, []string{p.Cluster, p.NoCluster}, []string{c.want, c.reason})
	})
}

func TestProbe_Identity(t *testing.T) {
	type testCase struct {
		recipe, env string
		want        host.Probe
	}
	const peers = "192.0.2.1 192.0.2.2"
	fakehost.Each(t, map[string]testCase{
		"an ID":   {"etcd", "", host.Probe{Cluster: "x", ClusterFrom: model.ClusterFromCommand, Peers: peers}},
		"a name":  {"etcd", "CLUSTER=a", host.Probe{Cluster: "a", ClusterFrom: model.ClusterFromEnv, ClusterID: "x", Peers: peers}},
		"neither": {"nginx", "", host.Probe{ClusterFrom: model.ClusterFromNowhere}},
	}, func(h *fakehost.Host, c testCase) {
		h.Prints("theseus cluster", "x")
		h.Prints("theseus peers", "192.0.2.2 127.0.1.1 0.0.0.0 ::ffff:192.0.2.1 192.0.2.2")
		m := manifest.Service{Timeout: time.Hour, Commands: map[manifest.Command]string{
			manifest.Healthy: recipe.Call + c.recipe + " healthy"}}
		r, p := Runner{env: shell.Env{c.env}}, host.Probe{Healthy: true}
		c.want.Healthy = true
		c.want.ListsPeers = c.want.Peers != ""
		for late := time.Now().Add(5 * time.Minute); time.Now().Before(late) && p != c.want; time.Sleep(10 * time.Millisecond) {
			r.addCluster(h.Context(), h.Name(), m, &p)
			r.addPeers(h.Context(), h.Name(), m, &p)
		}
		fakehost.Equal(h, p, c.want)
	})
}

func TestClusterMemory_AsksRarely(t *testing.T) {
	for name, c := range map[string]struct {
		takes time.Duration
		err   error
		want  int // calls in 59 minutes
	}{
		"quick":   {want: 30},
		"slow":    {takes: time.Minute, want: 1},
		"failing": {err: errors.New("no"), want: 14},
	} {
		synctest.Test(t, func(t *testing.T) {
			var memory clusterMemory
			calls := make(chan bool, 10000)
			ask := func() (string, error) {
				calls <- true
				time.Sleep(c.takes)
				return "a", c.err
			}
			for end := time.Now().Add(59 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
				began := time.Now()
				memory.get(t.Context(), "process 1", ask)
				if time.Since(began) > time.Second {
					t.Errorf("%s: the probe waited for %v", name, time.Since(began))
				}
			}
			if got, err := memory.get(t.Context(), "process 1", ask); got != "a" || err != c.err || len(calls) != c.want {
				t.Errorf("%s: got %q, %v after %d calls, want %d calls", name, got, err, len(calls), c.want)
			}
			if got, _ := memory.get(t.Context(), "process 2", func() (string, error) { return "b", nil }); got != "b" {
				t.Errorf("%s: got %q for another process", name, got)
			}
		})
	}
}
