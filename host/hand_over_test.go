package host_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
)

func TestHandOver_OnlyToPeers(t *testing.T) {
	t.Parallel()
	successors := []netip.Addr{netip.MustParseAddr("::ffff:192.0.2.1"), netip.MustParseAddr("fe80::1%eth0")}
	to := host.Successors{Addresses: successors, Done: 1}
	for peers, want := range map[string]string{
		"192.0.2.0/24 fe80::1": "",
		"192.0.2.1,fe80::/64":  "",
		"192.0.2.1":            "fe80::1 is not among",
		"":                     "192.0.2.1 is not among",
		"db.example":           "neither an IP address nor a network",
	} {
		f := installed(t)
		f.register("db", "leader: 'true'", `hand-over: touch "$THESEUS_ROOT/ran"`)
		f.write(f.root+"/etc/theseus/services/db.env", "THESEUS_PEERS="+peers+"\n")
		got := hosttest.Must(f.system().HandOver(t.Context(), "db", hosttest.Must(records.Service{Root: f.root, Name: "db"}.Installed())[0], to)).Failure
		if ran := disk.Exists(f.root + "/ran"); ran != (want == "") || !strings.Contains(got, want) {
			t.Errorf("peers %q: ran %t with the failure %q, want %q", peers, ran, got, want)
		}
	}
}
