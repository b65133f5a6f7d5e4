package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestJoin_ExplicitRoleWins(t *testing.T) {
	for _, c := range []struct{ file, role, want string }{
		{"name: n6", "", "THESEUS_MAX_VOTERS=5\n"},
		{"max-voters: 3", "", ""},
		{"max-voters: 3", Voter, "THESEUS_OBSERVER=false\n"},
		{"name: n6", Observer, "THESEUS_OBSERVER=true\n"},
	} {
		path := filepath.Join(t.TempDir(), "config.yaml")
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		config, err := ReadConfig(path)
		if err != nil {
			t.Fatal(err)
		}
		got := string(Join{URL: "u", Token: "t", Role: c.role}.environment(config))
		if want := "THESEUS_JOIN=\"u\"\nTHESEUS_JOIN_TOKEN=\"t\"\n" + c.want; got != want {
			t.Errorf("%q, role %q: got %q, want %q", c.file, c.role, got, want)
		}
	}
}

func TestDescribeRole(t *testing.T) {
	for _, c := range []struct {
		voters            int
		self, asked, want string
	}{
		{5, "4", "", ""},
		{5, "5", "", "is an observer: it does everything but vote and lead, and the cluster has 5 voters"},
		{5, "5", Observer, ""},
		{6, "5", Voter, "is one of 6 voters"},
	} {
		var peers []model.Peer
		for i := range 7 {
			peers = append(peers, model.Peer{ConsensusID: fmt.Sprint(i), Voter: i < c.voters})
		}
		if got, err := describeRole(peers, c.self, c.asked); err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestDescribeRole_RefusesOtherRole(t *testing.T) {
	for _, asked := range []string{Voter, Observer} {
		if got, err := describeRole([]model.Peer{{ConsensusID: "1", Voter: asked == Observer}}, "1", asked); model.KindOf(err) != model.Conflict {
			t.Errorf("--role %s: got %q, %v", asked, got, err)
		}
	}
}
