package records

import (
	"time"
)

// InstallWait is how long an install or prune waits for another one.
const InstallWait = 30 * time.Minute

// SystemdLimit is how long systemd may take to answer in a probe. Tests raise it.
var SystemdLimit = 5 * time.Second

// SwitchLimit is the longest that a switch can take: it has at most eight steps.
func SwitchLimit(t Tree) time.Duration { return 8*t.Manifest.Timeout + time.Minute }

// HealthyMargin is added to the time limit of the healthy command after a stop. Tests raise it.
var HealthyMargin = 2 * time.Second
