package model

// Receiver is a destination for notifications.
type Receiver struct {
	Name   string   `json:"name"`
	URL    string   `json:"url"`              // may contain secrets
	Secret string   `json:"secret,omitempty"` // key for signing webhook requests; optional
	Events []string `json:"events,omitempty"` // message types to send; empty for all
}

// Types of messages.
const (
	NoticeWaiting    = "upgrade.waiting"     // an operator's action is needed
	NoticeReverted   = "member.reverted"     // a member returned to its previous binary
	NoticeFailed     = "upgrade.failed"      // also sent after an automatic rollback
	NoticeRolledBack = "upgrade.rolled-back" // at an operator's request
	NoticeFinished   = "upgrade.finished"    // every participating member runs the new version
	NoticeTest       = "test"
)

// NoticeTypes returns the message types that a receiver can subscribe to.
func NoticeTypes() []string {
	return []string{NoticeWaiting, NoticeReverted, NoticeFailed, NoticeRolledBack, NoticeFinished,
		NoticeMemberDown, NoticeMemberUp, NoticeServiceUnhealthy, NoticeServiceHealthy,
		NoticeServiceDrift, NoticeServiceDriftOver, NoticeBackupFailed, NoticeBackupRecovered, NoticePatchRefused, NoticeMaintenance,
		NoticeSuperseded, NoticePatchNeedsOperator, NoticePatchResolved, NoticeApproval}
}

// Notice is a message and its delivery state for each receiver.
type Notice struct {
	ID         string     `json:"id"` // stable across leaders and attempts
	Type       string     `json:"type"`
	At         string     `json:"at"` // RFC 3339
	Text       string     `json:"text"`
	About      NoticeData `json:"about"`
	Deliveries []Delivery `json:"deliveries,omitempty"`
}

// NoticeData is the subject of a message.
type NoticeData struct {
	Cluster string   `json:"cluster"`                     // ID
	Upgrade string   `json:"upgrade,omitempty"`           // ID of the run, as in the history
	Service string   `json:"service,omitempty" level:"7"` // "" for theseusd
	From    string   `json:"from,omitempty"`              // version
	To      string   `json:"to,omitempty"`
	Outcome Outcome  `json:"outcome,omitempty"`
	Member  string   `json:"member,omitempty"` // name
	Reason  string   `json:"reason,omitempty"`
	Choices []string `json:"choices,omitempty"` // what an operator can do

	// Trouble is the ID of the message that announced a trouble. It is set in that message and in the one that
	// ends the trouble. Members names the affected hosts if there are several. Both fields exist from protocol
	// level 7 on.
	Trouble string   `json:"trouble,omitempty" level:"7"`
	Members []string `json:"members,omitempty" level:"7"`

	// NeedsOperator is false if Theseus goes on by itself. The sender sets it, and a webhook always gets it. It is not stored.
	NeedsOperator bool `json:"needsOperator,omitempty" level:"10"`
}

// Delivery is the state of one message for one receiver.
type Delivery struct {
	To       string `json:"to"`
	Attempts int    `json:"attempts,omitempty"`
	Claimed  string `json:"claimed,omitempty"` // ID of the member that is sending it
	At       string `json:"at,omitempty"`      // of the last attempt, RFC 3339
	Error    string `json:"error,omitempty"`   // of the last attempt
	Over     bool   `json:"over,omitempty"`    // delivered or, if Error is set, abandoned
}

// ReceiverStatus is a receiver as the API shows it, without secrets.
type ReceiverStatus struct {
	Name     string   `json:"name"`
	Place    string   `json:"place"`  // the URL's scheme and, unless it is secret, its host
	Events   []string `json:"events"` // empty for all
	Signed   bool     `json:"signed"`
	Waiting  int      `json:"waiting"`            // pending messages
	Since    string   `json:"since,omitempty"`    // creation of the oldest pending message, RFC 3339
	Attempts int      `json:"attempts,omitempty"` // attempts to send that message
	Error    string   `json:"error,omitempty"`    // of the last attempt, or why the last message was abandoned
	GivenUp  int      `json:"given-up"`           // abandoned messages that are still on record
	Received string   `json:"received,omitempty"` // last successful delivery, RFC 3339
}

// NotifyTest is the result of a test message from one member that could become leader.
type NotifyTest struct {
	Member string `json:"member"`
	Error  string `json:"error,omitempty"`
}
