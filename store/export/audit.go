package export

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
)

// This file defines the exported form of the audit trail: JSON lines, each with the digest
// of the previous line in its chain. A trail can be verified without a store or cluster.
//
// The digest covers a line's exact bytes, so a program can verify lines with fields that it does
// not know.

// AuditKept is the maximum number of lines per class; the oldest are dropped first. All members must agree on it,
// so it cannot change.
const AuditKept = 10_000

// AuditDigest returns the hash of a line without its newline. The next line of the chain records it.
func AuditDigest(line []byte) string {
	sum := sha256.Sum256(line)
	return hex.EncodeToString(sum[:])
}

// Trail is a parsed audit trail, with one hash chain per class.
type Trail struct {
	Unchained int // lines written before chains were introduced
	chains    map[model.AuditClass]*chain
}

type chain struct {
	acts    []model.Act
	digests []string // of each line
}

func (c *chain) last() (model.Act, string) {
	n := len(c.acts) - 1
	return c.acts[n], c.digests[n]
}

// ReadTrail parses lines, oldest first, and verifies each chain. The input must include the lines that were added
// during the export, since each new line may have evicted an old one.
func ReadTrail(lines [][]byte) (*Trail, error) {
	t := &Trail{chains: map[model.AuditClass]*chain{}}
	broken := map[model.AuditClass]error{} // report only the first error of each class
	for i, line := range lines {
		var a model.Act
		if err := json.Unmarshal(line, &a); err != nil {
			return nil, fmt.Errorf("read line %d of the audit trail: %w", i+1, err)
		}
		if a.Class == "" {
			t.Unchained++
			continue
		}
		if err := t.add(a, AuditDigest(bytes.TrimSpace(line))); err != nil && broken[a.Class] == nil {
			broken[a.Class] = err
		}
	}
	for class, c := range t.chains {
		if first := c.acts[0].Seq; first > 1 && len(c.acts) < AuditKept { // lines are dropped only when a class is full
			broken[class] = errors.Join(broken[class], fmt.Errorf("class %s: it begins with line %d and has only %d lines: older ones were deleted", class, first, len(c.acts)))
		}
	}
	return t, joinByClass(broken)
}

func joinByClass(broken map[model.AuditClass]error) error {
	var all []error
	for _, class := range slices.Sorted(maps.Keys(broken)) {
		all = append(all, broken[class])
	}
	return errors.Join(all...)
}

func (t *Trail) add(a model.Act, digest string) (err error) {
	c := t.chains[a.Class]
	if c == nil {
		c = &chain{}
		t.chains[a.Class] = c
	} else if before, known := c.last(); a.Seq != before.Seq+1 {
		err = fmt.Errorf("class %s: line %d (index %d) comes after line %d (index %d): lines are missing or out of order", a.Class, a.Seq, a.Index, before.Seq, before.Index)
	} else if a.Previous != known {
		err = fmt.Errorf("class %s: line %d (index %d, %s) was changed: line %d records a different digest for it", a.Class, before.Seq, before.Index, before.At, a.Seq)
	}
	c.acts, c.digests = append(c.acts, a), append(c.digests, digest)
	return err
}

// TrailSummary describes the lines of one class.
type TrailSummary struct {
	Class model.AuditClass
	Lines int
	First string // time of the first line
	Last  string
	Taken uint64 // the log index at which older lines were added to the chain; tampering is detectable from then on
	Same  int    // lines that the earlier trail also has
}

// Summaries returns a summary of each class, sorted by name. earlier may be nil.
func (t *Trail) Summaries(earlier *Trail) (all []TrailSummary) {
	for _, class := range slices.Sorted(maps.Keys(t.chains)) {
		c := t.chains[class]
		last, _ := c.last()
		s := TrailSummary{Class: class, Lines: len(c.acts), First: c.acts[0].At, Last: last.At, Taken: last.Taken}
		if earlier != nil && earlier.chains[class] != nil {
			s.Same = len(shared(earlier.chains[class], c))
		}
		all = append(all, s)
	}
	return all
}

// Continues returns an error unless t extends an earlier trail: their common lines are identical, and no
// lines are missing between them.
func (t *Trail) Continues(earlier *Trail) error {
	broken := map[model.AuditClass]error{}
	for class, before := range earlier.chains {
		now := t.chains[class]
		if now == nil {
			broken[class] = fmt.Errorf("class %s: the cluster has none of its %d lines any more: they were deleted", class, len(before.acts))
			continue
		}
		if err := now.continues(before); err != nil {
			broken[class] = fmt.Errorf("class %s: %w", class, err)
		}
	}
	return joinByClass(broken)
}

func (c *chain) continues(before *chain) error {
	last, digest := before.last()
	newest, _ := c.last()
	switch first := c.acts[0]; {
	case newest.Seq < last.Seq:
		return fmt.Errorf("the cluster's trail ends with line %d (%s), but the export ends with line %d (%s): the newest lines were deleted", newest.Seq, newest.At, last.Seq, last.At)
	case first.Seq > last.Seq+1:
		return fmt.Errorf("the export ends with line %d, but the oldest line that the cluster still has is line %d: the lines between them cannot be verified; export more often", last.Seq, first.Seq)
	case first.Seq == last.Seq+1 && first.Previous != digest:
		return fmt.Errorf("line %d (index %d, %s) differs from the cluster's: the trail was rewritten", last.Seq, last.Index, last.At)
	}
	for _, i := range shared(before, c) {
		if a := before.acts[i]; before.digests[i] != c.digests[a.Seq-c.acts[0].Seq] {
			return fmt.Errorf("line %d (index %d, %s) differs in the cluster: it was changed", a.Seq, a.Index, a.At)
		}
	}
	return nil
}

// shared finds the lines that both chains have, and returns their positions in the earlier chain, before.
func shared(before, after *chain) (positions []int) {
	first := after.acts[0].Seq
	for i, a := range before.acts {
		if a.Seq >= first && a.Seq-first < uint64(len(after.acts)) {
			positions = append(positions, i)
		}
	}
	return positions
}
