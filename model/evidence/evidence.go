// Package evidence defines the records that outlast the history of runs: the last known state of each host, its
// changes, and the receipts of the runs that have changed something. Package fsm stores them, and backups hold them.
package evidence

import (
	"errors"
	"strings"

	"github.com/theseusd/theseus/model"
)

// The default retention, and the bounds of a configured one. The log applies them, so a change needs a new protocol level.
const (
	DefaultDays, MinDays, MaxDays = 400, 1, 3660
	DefaultMiB, MinMiB, MaxMiB    = 256, 16, 2048
)

// The keys. Hosts are recorded by name, because their members have new IDs after a restore.
const (
	KeyUsage   = "usage"
	HostPrefix = "host/" // followed by the name
	LogPrefix  = "log/"  // followed by TIME/NUMBER/SUBJECT

	ChangeSubject  = "change/"  // followed by the host's name
	ReceiptSubject = "receipt/" // followed by the run's ID
)

// SplitKey returns the parts of a key with LogPrefix. Both are empty for any other key.
func SplitKey(key []byte) (at, subject string) {
	parts := strings.SplitN(string(key), "/", 4)
	if len(parts) < 4 || parts[0]+"/" != LogPrefix {
		return "", ""
	}
	return parts[1], parts[3]
}

// Record holds the one field that its key calls for.
type Record struct {
	Usage   *Usage            `json:"usage,omitempty"`
	Host    *Host             `json:"host,omitempty"`
	Change  *model.HostChange `json:"change,omitempty"`
	Receipt *Receipt          `json:"receipt,omitempty"`
}

// Check returns an error unless r belongs under key.
func (r Record) Check(key []byte) error {
	_, subject := SplitKey(key)
	switch {
	case r.Usage != nil && string(key) == KeyUsage:
	case r.Host != nil && strings.HasPrefix(string(key), HostPrefix):
	case r.Change != nil && strings.HasPrefix(subject, ChangeSubject):
	case r.Receipt != nil && strings.HasPrefix(subject, ReceiptSubject):
	default:
		return errors.New("its value does not match its key")
	}
	return nil
}

// Usage accounts for the other records.
type Usage struct {
	model.RetentionStatus
	Written uint64 `json:"written"` // numbers the keys with LogPrefix
}
