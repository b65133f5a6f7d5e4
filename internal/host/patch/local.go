// Package patch works on a host as a whole: it reports updates and needs, freezes and installs patches, and reboots.
package patch

import (
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/records"
)

// Local is the host on which this process runs.
type Local struct{ records.Local }

// OpenLocal returns a Local. It does no I/O.
func OpenLocal(c host.Config) Local { return Local{records.OpenLocal(c)} }
