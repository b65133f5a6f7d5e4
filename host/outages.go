package host

import (
	"context"

	"github.com/theseusd/theseus/model"
)

// Outages stops and starts a host's services for their offline migrations. Every step may be repeated.
type Outages interface {
	// TakeStep does one step for a service, with one of its installed trees.
	TakeStep(ctx context.Context, service, image string, order OutageOrder) (Result, error)
}

// OutageOrder names a step of an outage.
type OutageOrder struct {
	Step      OutageStep `json:"step"`
	Migration string     `json:"migration,omitempty"` // for StepCheck

	Reason model.BackupReason `json:"reason,omitempty"` // for StepBackUp

	// Services are those of the package, which stop together. StepSurvey, StepHold and StepStop refuse to stop any other.
	Services []string `json:"services,omitempty"`
}

// OutageStep is an action of Outages.
type OutageStep string

const (
	// StepCheck runs the check command of a migration, and sets Result.Pending.
	StepCheck OutageStep = "check"
	// StepSurvey finds the obstacles to an outage, and sets Result.Findings and Result.Units. It changes nothing.
	StepSurvey OutageStep = "survey"
	// StepHold keeps the service and its companions from starting, also after a reboot. The image is the one to go back to.
	StepHold OutageStep = "hold"
	// StepStop is StepHold, and then stops the service. It succeeds once no process is left, and sets Result.Stop.
	StepStop OutageStep = "stop"
	// StepRecall is StepStop for a version that may be broken: a stop that hangs ends in a kill.
	StepRecall OutageStep = "recall"
	// StepLook stops nothing. It fails if a process of the service runs, and otherwise sets Result.Stop or Result.Started.
	StepLook OutageStep = "look"
	// StepBackUp runs the backup command, and sets Result.Backup.
	StepBackUp OutageStep = "back-up"
	// StepTry starts the service from the image, and keeps its dependent units held.
	StepTry OutageStep = "try"
	// StepStart ends the hold, and starts the service from the image with its companions.
	StepStart OutageStep = "start"
)
