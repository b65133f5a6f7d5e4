package admin

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// fullClass is an audit trail at its size limit: each new line evicts the oldest one.
type fullClass struct {
	lines    []json.RawMessage
	seq      uint64
	previous string
}

func (f *fullClass) add(t *testing.T) {
	f.seq++
	line, err := json.Marshal(model.Act{Index: f.seq, Class: model.AuditData, Seq: f.seq, Previous: f.previous})
	if err != nil {
		t.Fatal(err)
	}
	f.previous = export.AuditDigest(line)
	f.lines = append(f.lines, line)
	f.lines = f.lines[max(0, len(f.lines)-export.AuditKept):]
}

func (f *fullClass) page(before uint64) []json.RawMessage {
	end := len(f.lines)
	if before > 0 {
		end -= int(f.seq - before + 1)
	}
	page := slices.Clone(f.lines[max(0, end-pageLimit):end])
	slices.Reverse(page)
	return page
}

// Lines that expire during the read must not look like deleted ones.
func TestAuditTrail_ConcurrentAppends(t *testing.T) {
	var f fullClass
	for range export.AuditKept + 5 {
		f.add(t)
	}
	lines, err := wholeTrail(t.Context(), func(_ context.Context, before uint64) ([]json.RawMessage, error) {
		f.add(t)
		return f.page(before), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := export.ReadTrail(lines); err != nil {
		t.Error(err)
	}
}
