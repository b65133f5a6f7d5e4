package ledger

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// named is an error whose text has member names instead of IDs.
type named struct {
	error
	text string
}

func (e *named) Error() string { return e.text }
func (e *named) Unwrap() error { return e.error }

// ByName replaces the member IDs in err's text with names.
func ByName(err error, members map[string]model.Member) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	for id, m := range members {
		if m.Name != "" && id != "" {
			text = strings.ReplaceAll(text, id, m.Name)
		}
	}
	if text == err.Error() {
		return err
	}
	return &named{err, text}
}

// whyLimit caps the length of a recorded error.
const whyLimit = 500

// Brief formats an error as one short line for the record.
func Brief(err error) string {
	text := strings.Join(strings.Fields(err.Error()), " ")
	return natural.Cut(text, whyLimit)
}
