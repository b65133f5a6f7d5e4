package pass

// These findings apply only to services. Their names must not change, because scripts use them.
const (
	FindingCommands   = "commands"
	FindingDrift      = "drift"
	FindingEnv        = "env"
	FindingHelper     = "helper"
	FindingLeader     = "leader"
	FindingRecipe     = "recipe"
	FindingSafeToStop = "safe-to-stop"
	FindingUnadopted  = "unadopted"
	FindingUnit       = "unit"
)

// SoftFindings returns the names of the findings that may be soft, which an operator can ignore.
func SoftFindings() []string {
	return []string{FindingBoot, FindingCommands, FindingDrift, FindingFailedUpdate, FindingHelper, FindingLeader, FindingSafeToStop, FindingUnadopted, FindingUnit,
		FindingCheck, FindingInitrd, FindingMounts, FindingPackages, FindingSeries, FindingUnprotected}
}

// These findings apply only to patches and reboots.
const (
	FindingEnabled      = "enabled"
	FindingBoot         = "boot"
	FindingPackages     = "packages"
	FindingFailedUpdate = "failed-update"
	FindingMaintenance  = "maintenance"
	FindingCheck        = "check"
	FindingInitrd       = "initrd"
	FindingMounts       = "mounts"
	FindingSeries       = "series"
	FindingUnprotected  = "unprotected"
)
