package hostrun

import (
	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/model"
)

// These findings apply only to patches and reboots. Their names must not change, because scripts use them.
const (
	FindingBoot         = "boot"
	FindingCheck        = "check"
	FindingEnabled      = "enabled"
	FindingFailedUpdate = "failed-update"
	FindingInitrd       = "initrd"
	FindingMounts       = "mounts"
	FindingPackages     = "packages"
	FindingSeries       = "series"
	FindingUndo         = model.IgnoreUndo
	FindingUnprotected  = "unprotected"
)

func (answers) Ignorable() []string {
	return []string{FindingBoot, FindingCheck, FindingFailedUpdate, FindingInitrd, FindingMounts, FindingPackages, FindingSeries,
		FindingUndo, FindingUnprotected, model.IgnoreLosses, model.IgnoreNetwork, model.IgnoreUnproven, model.IgnoreUnapproved}
}

func (k answers) Refuses(a model.Archive, members map[string]model.Member, option, value string) (why, remedy string) {
	switch option {
	case spec.OptionAt:
		return "a " + a.Hosts.Noun() + " cannot be given a start time", "use --window, or `theseus host schedule`"
	case model.OptionFirst, model.OptionBake:
		return "", ""
	case model.OptionRequireApproval:
		if a.Hosts.Patch && !a.Hosts.Undo {
			return "", ""
		}
		return "only updates can be approved", "use --hold-after"
	}
	return k.Basic.Refuses(a, members, option, value)
}
