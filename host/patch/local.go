// Package patch works on a host as a whole: it reports updates and needs, freezes and installs patches, and reboots.
package patch

import (
	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model/manifest"
)

// Local is the host on which this process runs.
type Local struct {
	records.Local
	found []manifest.Service // unregistered services that count as registered; see Outlook
}

// OpenLocal returns a Local. It does no I/O.
func OpenLocal(c host.Config) Local { return Local{Local: records.OpenLocal(c)} }
