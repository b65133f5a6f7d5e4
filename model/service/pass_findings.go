package service

// These findings are about the instances of services, in a run of any kind. Their names must not change, because scripts use them.
const (
	FindingCommands   = "commands"
	FindingDrift      = "drift"
	FindingEnv        = "env"
	FindingHelper     = "helper"
	FindingLeader     = "leader"
	FindingRecipe     = "recipe"
	FindingSafeToStop = "safe-to-stop"
	FindingSuccessor  = "successor"
	FindingUnadopted  = "unadopted"
	FindingUnit       = "unit"
)

// SoftFindings returns the names of the findings that may be soft, which an operator can ignore.
func SoftFindings() []string {
	return []string{FindingCommands, FindingDrift, FindingHelper, FindingLeader, FindingSafeToStop, FindingSuccessor,
		FindingUnadopted, FindingUnit}
}
