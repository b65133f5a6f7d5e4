package patch

import "github.com/theseusd/theseus/model"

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
