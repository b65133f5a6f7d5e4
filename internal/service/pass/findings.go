package pass

// The names of the findings that only services have. They are stable: scripts use them.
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

// SoftFindings returns those that may be soft.
func SoftFindings() []string {
	return []string{FindingCommands, FindingDrift, FindingHelper, FindingLeader, FindingSafeToStop, FindingUnadopted, FindingUnit}
}
