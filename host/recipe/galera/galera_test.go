package galera

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestNode_Spared(t *testing.T) {
	for name, c := range map[string]struct {
		change  node
		known   int
		healthy bool
		want    string
	}{
		"all there":           {nil, 3, true, "<nil>"},
		"arbitrator unlisted": {nil, 2, true, "<nil>"},
		"one has left":        {node{"wsrep_cluster_size": "2"}, 3, true, "only 1 of 3"},
		"one of four left":    {nil, 4, true, "only 2 of 4"},
		"one of five left":    {node{"wsrep_cluster_size": "4"}, 5, true, "<nil>"},
		"two nodes":           {node{"wsrep_cluster_size": "2"}, 2, true, "ALLOW_OUTAGE"},
		"all the weight":      {node{"wsrep_cluster_weight": "2", "wsrep_provider_options": "a = 1; pc.weight = 2; b = 3"}, 3, true, "pc.weight=0"},
		"most of the weight":  {node{"wsrep_cluster_weight": "7", "wsrep_provider_options": "pc.weight = 5"}, 3, true, "<nil>"},
		"donor":               {node{"wsrep_local_state_comment": "Donor/Desynced"}, 3, true, "is Donor/Desynced"},
		"joiner":              {node{"wsrep_ready": "OFF"}, 3, false, "not ready"},
		"cut off":             {node{"wsrep_cluster_status": "non-Primary"}, 3, false, "is non-Primary"},
		"no Galera":           {node{"wsrep_on": "OFF"}, 3, false, "wsrep_on is off"},
	} {
		n := node{"wsrep_on": "ON", "wsrep_ready": "ON", "wsrep_cluster_status": "Primary", "wsrep_local_state_comment": "Synced", "wsrep_cluster_size": "3"}
		maps.Copy(n, c.change)
		if got := fmt.Sprint(n.spared(c.known, "galera.env")); !strings.Contains(got, c.want) || (n.healthy() == nil) != c.healthy {
			t.Errorf("%s: got %q and the health %v, want %q", name, got, n.healthy(), c.want)
		}
	}
}

func TestOptions_Peers(t *testing.T) {
	for args, want := range map[string]string{
		"--wsrep_cluster_address=gcomm://b,a:4567,b,[::2]?pc.wait_prim=no":             "::2 a b",
		"--wsrep-cluster-address=gcomm://a --loose-wsrep_cluster_address=gcomm://b,c,": "b c",
		"--wsrep_cluster_address=gcomm://":                                             "",
		"--wsrep_cluster_address=gcomm://a,b --wsrep-new-cluster":                      "",
	} {
		peers, err := parseOptions(strings.Fields(args)).peers()
		if got := strings.Join(hostsOf(peers), " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", args, got, err, want)
		}
	}
}

func TestNode_MayChangeSeries(t *testing.T) {
	for name, c := range map[string]struct {
		change node
		want   string
	}{
		"defaults":      {nil, "<nil>"},
		"same series":   {node{"version": "11.8.2-MariaDB", "innodb_fast_shutdown": "2"}, "<nil>"},
		"Debian 12":     {node{"version": "10.11.19-MariaDB-0+deb12u1"}, "would skip 11.4"},
		"two skipped":   {node{"version": "10.6.21-MariaDB"}, "to 10.11 first"},
		"short-term":    {node{"version": "11.5.2-MariaDB"}, "<nil>"},
		"cold shutdown": {node{"innodb_fast_shutdown": "2"}, "clean shutdown"},
		"busy":          {node{"wsrep_received_bytes": "2000000000"}, "gcache.size is 128M, but the cluster writes 191 MiB"},
		"large gcache":  {node{"wsrep_received_bytes": "2000000000", "wsrep_provider_options": "gcache.size = 2g"}, "<nil>"},
		"size in bytes": {node{"wsrep_provider_options": "gcache.size = 99"}, "gcache.size is 99"},
		"just started":  {node{"Uptime": "0"}, "<nil>"},
	} {
		n := node{"innodb_fast_shutdown": "1", "Uptime": "3000", "wsrep_replicated_bytes": "1000", "wsrep_provider_options": "gcache.page_size = 1M; gcache.size = 128M; a = 1"}
		n["version"] = "11.4.5-MariaDB"
		maps.Copy(n, c.change)
		if got := fmt.Sprint(n.mayChangeSeries("11.8")); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestReadLogin_SocketOfRPMs(t *testing.T) {
	root := t.TempDir()
	want := root + "/var/lib/mysql/mysql.sock"
	for _, file := range []string{want, root + "/bin/my_print_defaults"} {
		os.MkdirAll(filepath.Dir(file), 0o755)
		os.WriteFile(file, []byte("#!/bin/sh\n"), 0o755)
	}
	launch := recipe.Launch{Running: recipe.Process{Args: []string{root + "/sbin/mariadbd"}}, CallLimit: time.Hour}
	in := driver.NewInstance(launch, func(key string) string { return map[string]string{"THESEUS_ROOT": root}[key] }, nil)
	if l, err := readLogin(t.Context(), in); err != nil || l.socket != want {
		t.Errorf("got %q, %v; want %q", l.socket, err, want)
	}
}

func TestHostsOf_ClusterAddress(t *testing.T) {
	for address, want := range map[string]string{
		"gcomm://192.0.2.1, 192.0.2.2:4567":                               "[192.0.2.1 192.0.2.2]",
		"gcomm://[2001:db8::1]:4567,b?gmcast.listen_addr=tcp://[::]:4567": "[2001:db8::1 b]",
		"gcomm://?pc.wait_prim=no":                                        "[]",
		"":                                                                "[]",
	} {
		if got := fmt.Sprint(hostsOf(peersOf(address))); got != want {
			t.Errorf("%q: got %s, want %s", address, got, want)
		}
	}
}
