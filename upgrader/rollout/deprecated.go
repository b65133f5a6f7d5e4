package rollout

import (
	"time"

	"github.com/theseusd/theseus/internal/kind/self"
	"github.com/theseusd/theseus/internal/kind/servicerestart"
	"github.com/theseusd/theseus/internal/kind/serviceupgrade"
	"github.com/theseusd/theseus/internal/member/legacy"
	"github.com/theseusd/theseus/model"
)

// EveryMember formats the statement that all members, except those in but, run a version.
//
// Deprecated: read the record's field Final.
func EveryMember(but []string, version string) string {
	return self.Kind.Finished(&model.Upgrade{Archive: model.Archive{Version: version}}, nil, but)
}

// EveryHost is like EveryMember for an upgrade of services.
//
// Deprecated: read the record's field Final.
func EveryHost(but []string, a model.Archive) string {
	if a.Restart {
		return servicerestart.Kind.Finished(&model.Upgrade{Archive: a}, nil, but)
	}
	return serviceupgrade.Kind.Finished(&model.Upgrade{Archive: a}, nil, but)
}

// IsUnkept reports whether an issue was made by Unkept.
//
// Deprecated: use LostBinary.
func IsUnkept(issue string) bool { return legacy.LostBinary([]string{issue}) != "" }

// Staggered returns the members that wait for earlier ones, and how long after the start of the phase each may begin
// regardless.
//
// Deprecated: use Queued, which follows the progress of the phase.
func Staggered(u *model.Upgrade) map[string]time.Duration {
	waits := Queued(u)
	for i, p := range u.Members {
		if waits[p.ID] > 0 {
			waits[p.ID] = time.Duration(i) * staggerStep
		}
	}
	return waits
}
