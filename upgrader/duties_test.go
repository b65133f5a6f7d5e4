package upgrader

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/self"
)

func TestDuties_MatchDocs(t *testing.T) {
	var b strings.Builder
	for i, d := range (&Upgrader{agent: &wiring.Agent{}, Daemon: &self.Job{}}).duties() {
		fmt.Fprintf(&b, "%d. %s\n", i+1, d.what)
	}
	drawn.Check(t, "../docs/dev/state-machine.md", "upgrader", b.String())
}
