package self

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// byHand returns the command that installs the target's programs, from the files of its release.
func (w *RootWatcher) byHand(l lag) string {
	hasDeb := disk.Exists(w.Root + "/var/lib/dpkg/info/theseus.list")
	hasRPM := !hasDeb && disk.Exists(w.Root+"/usr/share/licenses/theseus")
	version := strings.Replace(l.target, "-", "~", 1)
	var steps []string
	clis := slices.Sorted(maps.Keys(l.clis))
	const packagedCLI = "/usr/bin/theseus"
	ofPackage := l.helper != "" || l.unfinished || l.clis[packagedCLI] != ""
	switch {
	case hasDeb && ofPackage:
		steps = append(steps, fmt.Sprintf("sudo apt-get install ./theseus_%s-1_*.deb", version))
	case hasRPM && ofPackage:
		steps = append(steps, fmt.Sprintf("sudo dnf install ./theseus-%s-1.*.rpm", version))
	case l.helper != "" || l.unfinished:
		steps = append(steps, "sudo install theseusd \"$(realpath "+hostself.HelperLink+")\"",
			"sudo systemctl try-restart theseus-service-helper")
	}
	for _, path := range clis {
		if packaged := path == packagedCLI && (hasDeb || hasRPM); !packaged {
			steps = append(steps, "sudo install theseus "+shellword.Quote(path))
		}
	}
	if l.unfinished {
		steps = append(steps, "sudo rm -r "+hostself.WorkDir)
	}
	return "run `" + strings.Join(steps, " && ") + "` there, with the files of release " + l.target
}
