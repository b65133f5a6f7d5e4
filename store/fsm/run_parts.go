package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// runParts stores a run in parts, so that a command writes only what it changes. The keys are ID/head, ID/order,
// ID/row/N, ID/updates/N and ID/lines/N.
type runParts struct {
	tx *bolt.Tx
	id string
}

// runOrder is the part of a run that only a start changes. It may name every host.
type runOrder struct {
	Archive model.Archive `json:"archive"`
	Options model.Options `json:"options"`
}

// runHead is a run without its other parts.
type runHead struct {
	Run   model.Upgrade `json:"run"`
	Lines int           `json:"lines"` // ever written
}

// runUpdates is the part of a row that is large, and rarely changes.
type runUpdates struct {
	Packages []model.PackageChange `json:"packages,omitempty"`
	Fixes    []model.Fixes         `json:"fixes,omitempty"`
}

func (u runUpdates) equal(v runUpdates) bool {
	return slices.Equal(u.Packages, v.Packages) && slices.EqualFunc(u.Fixes, v.Fixes, func(a, b model.Fixes) bool {
		return a.Unknown == b.Unknown && slices.Equal(a.Packages, b.Packages) && slices.Equal(a.CVEs, b.CVEs)
	})
}

type runLine struct {
	Text  string           `json:"text"`
	Event *model.LineEvent `json:"event,omitempty"`
}

func (r runParts) key(part string) []byte { return []byte(r.id + "/" + part) }

func (r runParts) exist() bool { return r.tx.Bucket(bucketRuns).Get(r.key("head")) != nil }

func number(n int) string { return fmt.Sprintf("%08d", n) }

// read returns the run, without its transcript if brief is set.
func (r runParts) read(brief bool) (u model.Upgrade, err error) {
	head, err := must[runHead](r.tx, bucketRuns, r.key("head"))
	if err != nil {
		return u, err
	}
	order, err := must[runOrder](r.tx, bucketRuns, r.key("order"))
	if err != nil {
		return u, err
	}
	u = head.Run
	u.Archive, u.Options = order.Archive, order.Options
	if u.Members, err = listPrefix[model.Progress](r.tx, bucketRuns, r.key("row/")); err != nil {
		return u, err
	}
	for i := range u.Members {
		if err := r.readUpdates(i, u.Members[i].Host); err != nil {
			return u, err
		}
	}
	if brief {
		return u, nil
	}
	err = r.readLines(&u, head.Lines)
	return u, err
}

// readUpdates completes the work of a row, if it has any.
func (r runParts) readUpdates(row int, work *model.HostWork) error {
	if work == nil {
		return nil
	}
	updates, stored, err := get[runUpdates](r.tx, bucketRuns, r.key("updates/"+number(row)))
	if !stored {
		return fmt.Errorf("run %s lacks the updates of row %d: %w", r.id, row, ErrUnreadable)
	}
	work.Packages, work.Fixes = updates.Packages, updates.Fixes
	return err
}

// readLines sets the transcript of a run to which total lines were written.
func (r runParts) readLines(u *model.Upgrade, total int) error {
	first := max(0, total-transcriptKept)
	u.Transcript = slices.Grow(u.Transcript, total-first)
	var page []runLine
	for n := first; n < total; n++ {
		if n == first || n%pageLines == 0 {
			var err error
			if page, err = borrow[[]runLine](r.tx, bucketRuns, r.key(pageOf(n))); err != nil {
				return err
			}
		}
		if n%pageLines >= len(page) {
			return fmt.Errorf("run %s lacks line %d: %w", u.ID, n, ErrUnreadable)
		}
		line := page[n%pageLines]
		u.Transcript = append(u.Transcript, line.Text)
		if line.Event != nil {
			u.Events = append(slices.Grow(u.Events, total-n), *line.Event)
		}
	}
	return nil
}

// write stores the parts that differ from the stored ones, and appends u's transcript to the stored one.
func (r runParts) write(u model.Upgrade) error {
	head, _, err := get[runHead](r.tx, bucketRuns, r.key("head"))
	if err != nil {
		return err
	}
	for i := range u.Transcript {
		if err := r.writeLine(head.Lines, &u, i); err != nil {
			return err
		}
		head.Lines++
	}
	for _, i := range r.rowsToWrite(u.Members) {
		if err := r.writeRow(number(i), u.Members[i]); err != nil {
			return err
		}
	}
	for _, kind := range []string{"row/", "updates/"} {
		if err := r.deleteFrom(kind, number(len(u.Members))); err != nil {
			return err
		}
	}
	if err := writePart(r, "order", runOrder{u.Archive, u.Options}); err != nil {
		return err
	}
	u.Archive, u.Options = model.Archive{}, model.Options{}
	u.Members, u.Transcript, u.Events = nil, nil, nil
	return writePart(r, "head", runHead{u, head.Lines})
}

// pageLines is the number of lines under one key. A key for each line would slow down every read of the run.
const pageLines = 20

func pageOf(line int) string { return "lines/" + number(line/pageLines) }

// writeLine stores line i of u's transcript as the run's line n, and drops a page that is no longer needed.
func (r runParts) writeLine(n int, u *model.Upgrade, i int) error {
	line := runLine{Text: u.Transcript[i]}
	if at := i - len(u.Transcript) + len(u.Events); at >= 0 {
		line.Event = &u.Events[at]
	}
	lines, _, err := get[[]runLine](r.tx, bucketRuns, r.key(pageOf(n)))
	if err != nil {
		return err
	}
	obsolete := n - transcriptKept - pageLines
	if err := writePart(r, pageOf(n), append(lines, line)); err != nil || obsolete < 0 {
		return err
	}
	return r.tx.Bucket(bucketRuns).Delete(r.key(pageOf(obsolete)))
}

// rowsToWrite returns the numbers of the rows, except those that are known to be stored as they are. A row with a host's work
// is always among them, since it has a second part.
func (r runParts) rowsToWrite(rows []model.Progress) (numbers []int) {
	prefix := r.key("row/")
	c := r.tx.Bucket(bucketRuns).Cursor()
	key, raw := c.Seek(prefix)
	for i := range rows {
		if rows[i].Host != nil || !bytes.HasPrefix(key, prefix) || !decoded.Encodes(key, raw, &rows[i]) {
			numbers = append(numbers, i)
		}
		key, raw = c.Next()
	}
	return numbers
}

func (r runParts) writeRow(n string, row model.Progress) error {
	var updates runUpdates
	if row.Host != nil {
		work := *row.Host
		updates = runUpdates{work.Packages, work.Fixes}
		work.Packages, work.Fixes = nil, nil
		row.Host = &work
	}
	if err := writePart(r, "row/"+n, row); err != nil {
		return err
	}
	old, stored, err := get[runUpdates](r.tx, bucketRuns, r.key("updates/"+n))
	if err != nil || stored && old.equal(updates) { // much faster than to encode the list
		return err
	}
	return writePart(r, "updates/"+n, updates)
}

func writePart[R any](r runParts, name string, part R) error {
	key := r.key(name)
	stored := r.tx.Bucket(bucketRuns).Get(key)
	if decoded.Encodes(key, stored, &part) {
		return nil
	}
	raw, err := json.Marshal(&part)
	if err != nil {
		return err
	}
	decoded.Encoded(key, raw, &part)
	if bytes.Equal(raw, stored) {
		return nil
	}
	return r.tx.Bucket(bucketRuns).Put(key, raw)
}

// deleteFrom deletes the parts of a kind, beginning with the number first.
func (r runParts) deleteFrom(kind, first string) error {
	var keys [][]byte
	c := r.tx.Bucket(bucketRuns).Cursor()
	for key, _ := c.Seek(r.key(kind + first)); bytes.HasPrefix(key, r.key(kind)); key, _ = c.Next() {
		keys = append(keys, bytes.Clone(key))
	}
	for _, key := range keys {
		if err := r.tx.Bucket(bucketRuns).Delete(key); err != nil {
			return err
		}
	}
	return nil
}
