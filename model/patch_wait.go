package model

import "slices"

// WaitCause classifies a PatchWait. docs/reference/runbook.md lists the causes.
type WaitCause string

// Records hold these causes, from protocol level 11 on. The others are derived.
const (
	WaitRefused    WaitCause = "refused"     // the checks refuse a schedule's patch
	WaitIllFirst   WaitCause = "ill-first"   // they do, and a first host has an unhealthy service
	WaitEarlierRun WaitCause = "earlier-run" // another patch or reboot must end first
	WaitNetwork    WaitCause = IgnoreNetwork // a host that went first has lost routes, rules or firewall tables
	WaitLosses     WaitCause = IgnoreLosses  // it has another lasting loss
	WaitSettings   WaitCause = "settings"    // a host cannot use its host.yaml
	WaitUnlisted   WaitCause = "unlisted"    // a host cannot list its updates
)

// WaitWayBack means that a host has lost a way back that its plan showed. Records hold it from protocol level 12 on.
const WaitWayBack WaitCause = "way-back"

// AcceptedBy reports whether a run's options let a turn begin despite this cause in its HostWork.Wait.
func (c WaitCause) AcceptedBy(o Options) bool {
	if c == WaitWayBack {
		return slices.Contains(o.Ignore, IgnoreUndo)
	}
	return o.Accepts(string(c))
}

// The causes for which a blackout or a source of alerts holds turns.
const (
	WaitBlackout      WaitCause = "blackout"
	WaitAlert         WaitCause = "alert"          // a series fires
	WaitAlertRepeated WaitCause = "alert-repeated" // one has fired twice in a bake
	WaitAlertsUnknown WaitCause = "alerts-unknown" // Prometheus does not answer
)

// PatchWait is a reason why patching does not go on now. Its times are RFC 3339, and empty if they are unknown.
type PatchWait struct {
	Cause WaitCause `json:"cause"`
	Hosts []string  `json:"hosts,omitempty"` // names
	Run   string    `json:"run,omitempty"`   // ID
	Since string    `json:"since,omitempty"`
	Until string    `json:"until,omitempty"`
	Why   string    `json:"why,omitempty"` // for display
	// Choices holds the commands that need a person's judgement. It is not stored.
	Choices []Choice `json:"choices,omitempty"`
}

// Choice is a command that is right only in one case.
type Choice struct {
	When    string `json:"when"` // as in "if it is gone for good"
	Command string `json:"command"`
}

// String returns the form in which OperatorCall.Cause has the choice.
func (c Choice) String() string { return "; " + c.When + ": `" + c.Command + "`" }
