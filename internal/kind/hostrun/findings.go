package hostrun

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
	FindingUnprotected  = "unprotected"
)

func (answers) Ignorable() []string {
	return []string{FindingBoot, FindingCheck, FindingFailedUpdate, FindingInitrd, FindingMounts, FindingPackages, FindingSeries,
		FindingUnprotected}
}

func (k answers) Refuses(a model.Archive, members map[string]model.Member, option, value string) (why, remedy string) {
	if option == model.OptionFirst || option == model.OptionBake {
		return "", ""
	}
	return k.Basic.Refuses(a, members, option, value)
}
