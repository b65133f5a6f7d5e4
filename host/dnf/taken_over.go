package dnf

import (
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

const automaticFile = "/etc/dnf/automatic.conf"

// automaticDuties match the settings of dnf-automatic that a patch does not share.
var automaticDuties = []struct {
	line   *lazyregexp.Regexp
	remedy string
}{
	{lazyregexp.New(`(?m)^upgrade_type *= *security`), "give the schedule --security"},
	{lazyregexp.New(`(?m)^(exclude|excludepkgs|includepkgs) *= *\S.*`), `use "exclude" in host.yaml`},
	{lazyregexp.New(`(?m)^emit_via *=.*(email|command).*`), "add a receiver of notifications"},
}

// TakeOverNotes warns of the settings of dnf-automatic that lose their effect on the host below root.
func TakeOverNotes(root string) (notes []string) {
	settings := disk.ReadText(root + automaticFile)
	for _, duty := range automaticDuties {
		if found := duty.line.FindStringSubmatch(settings); found != nil {
			notes = append(notes, "warning: a patch does not obey `"+strings.TrimSpace(found[0])+"` in "+automaticFile+": "+duty.remedy)
		}
	}
	return notes
}
