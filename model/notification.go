package model

// Receiver gets messages about what an operator should know of.
type Receiver struct {
	Name   string   `json:"name"`
	URL    string   `json:"url"`              // with the secrets that are in it
	Secret string   `json:"secret,omitempty"` // that signs what a webhook gets; "" is none
	Events []string `json:"events,omitempty"` // types of messages; none is all
}

// Types of messages.
const (
	NoticeWaiting    = "upgrade.waiting"     // for an operator
	NoticeReverted   = "member.reverted"     // to its previous executable
	NoticeFailed     = "upgrade.failed"      // or was rolled back because of a failure
	NoticeRolledBack = "upgrade.rolled-back" // at an operator's request
	NoticeFinished   = "upgrade.finished"    // every member that takes part runs the new version
	NoticeTest       = "test"
)

// NoticeTypes are those that a receiver can choose from.
func NoticeTypes() []string {
	return []string{NoticeWaiting, NoticeReverted, NoticeFailed, NoticeRolledBack, NoticeFinished}
}

// Notice is a message, and what became of it with each receiver.
type Notice struct {
	ID         string     `json:"id"` // the same whoever makes it, and in every attempt
	Type       string     `json:"type"`
	At         string     `json:"at"` // RFC 3339
	Text       string     `json:"text"`
	About      NoticeData `json:"about"`
	Deliveries []Delivery `json:"deliveries,omitempty"`
}

// NoticeData is what a message is about.
type NoticeData struct {
	Cluster string   `json:"cluster"`           // id
	Upgrade string   `json:"upgrade,omitempty"` // id of the run, as in the history
	Service string   `json:"service,omitempty"` // from protocol level 7 on; absent: theseusd
	From    string   `json:"from,omitempty"`    // version
	To      string   `json:"to,omitempty"`
	Outcome Outcome  `json:"outcome,omitempty"`
	Member  string   `json:"member,omitempty"` // name
	Reason  string   `json:"reason,omitempty"`
	Choices []string `json:"choices,omitempty"` // what an operator can do
}

// Delivery is one message on its way to one receiver.
type Delivery struct {
	To       string `json:"to"`
	Attempts int    `json:"attempts,omitempty"`
	Claimed  string `json:"claimed,omitempty"` // id of the member that sends it now
	At       string `json:"at,omitempty"`      // of the last attempt, RFC 3339
	Error    string `json:"error,omitempty"`   // of the last attempt
	Over     bool   `json:"over,omitempty"`    // it was received or, with an error, given up
}

// ReceiverStatus is a receiver as people see it: without what is secret.
type ReceiverStatus struct {
	Name     string   `json:"name"`
	Place    string   `json:"place"`  // the scheme of its URL and, where that is no secret, the host
	Events   []string `json:"events"` // empty is all
	Signed   bool     `json:"signed"`
	Waiting  int      `json:"waiting"`            // messages
	Since    string   `json:"since,omitempty"`    // when the oldest of them was made, RFC 3339
	Attempts int      `json:"attempts,omitempty"` // to send that
	Error    string   `json:"error,omitempty"`    // of the last attempt, or why the last message was given up
	GivenUp  int      `json:"given-up"`           // messages, of those that are on record
	Received string   `json:"received,omitempty"` // when the last one was received, RFC 3339
}

// NotifyTest is how a member that may lead could reach a receiver.
type NotifyTest struct {
	Member string `json:"member"`
	Error  string `json:"error,omitempty"`
}
