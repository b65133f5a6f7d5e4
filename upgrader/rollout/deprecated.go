package rollout

import (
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
