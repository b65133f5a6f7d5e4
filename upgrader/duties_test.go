package upgrader

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/upgrader/internal/agent"
	docs "github.com/theseusd/theseus/upgrader/table/drawn"
)

func TestDuties_MatchDocs(t *testing.T) {
	var b strings.Builder
	for i, d := range (&Upgrader{agent: &agent.Agent{}}).duties() {
		fmt.Fprintf(&b, "%d. %s\n", i+1, d.what)
	}
	docs.Check(t, "../docs/dev/state-machine.md", "upgrader", b.String())
}
