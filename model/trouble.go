package model

// Types of messages about troubles outside of upgrades, from protocol level 7 on. Each trouble has
// one type for its start and one for its end.
const (
	NoticeMemberDown       = "member.down"
	NoticeMemberUp         = "member.up"
	NoticeServiceUnhealthy = "service.unhealthy"
	NoticeServiceHealthy   = "service.healthy"
	NoticeServiceDrift     = "service.drift"
	NoticeServiceDriftOver = "service.drift-over"
	NoticeBackupFailed     = "backup.failed"
	NoticeBackupRecovered  = "backup.recovered"
)

// Types of the messages about an OperatorCall, from protocol level 10 on.
const (
	NoticePatchNeedsOperator = "patch.needs-operator"
	NoticePatchResolved      = "patch.resolved"
)

// TroubleTypes maps the type of each message that announces a trouble to the type that ends it.
func TroubleTypes() map[string]string {
	return map[string]string{NoticeMemberDown: NoticeMemberUp, NoticeServiceUnhealthy: NoticeServiceHealthy,
		NoticeServiceDrift: NoticeServiceDriftOver, NoticeBackupFailed: NoticeBackupRecovered,
		NoticePatchNeedsOperator: NoticePatchResolved}
}

// Trouble is a fault outside of an upgrade that was announced and is not over yet.
type Trouble struct {
	ID      string `json:"id"`   // ID of the message that announced the trouble
	Type    string `json:"type"` // of that message
	Service string `json:"service,omitempty"`
	Since   string `json:"since"` // when it was announced, RFC 3339
	Text    string `json:"text"`  // of that message
	// Hosts holds the members that the trouble was announced for. It is empty for a failed backup and for a call.
	Hosts []TroubledHost `json:"hosts,omitempty"`
	// Call is the Key of its OperatorCall, if it has one.
	Call string `json:"call,omitempty" level:"10"`
}

// TroubledHost is a member that is or was affected by a trouble.
type TroubledHost struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// Ended is "" while the host is affected, and then "recovered", "removed" or "released".
	Ended string `json:"ended,omitempty"`
}

// Resolves returns the ID of the message that announced the trouble that n ends. It returns "" if n does
// not end a trouble.
func (n Notice) Resolves() string {
	if n.About.Trouble == n.ID {
		return ""
	}
	return n.About.Trouble
}
