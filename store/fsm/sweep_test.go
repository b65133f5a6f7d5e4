//go:build !race || sweep

package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// Frequent data writes do not evict the audit lines about the cluster.
func TestAudit_EvictsPerKind(t *testing.T) {
	c := newCommands(t)
	const more = 5
	err := c.db.Update(func(tx *bolt.Tx) error {
		for i := range uint64(actsKept + more) {
			if err := addAct(entry{tx: tx}, actOnData, model.Act{Index: i + 2, What: "data"}); err != nil {
				return err
			}
		}
		return errors.Join(
			addAct(entry{tx: tx}, actOnCluster, model.Act{Index: 1, What: "cluster"}),
			addAct(entry{tx: tx}, actOnCluster, model.Act{Index: 2 * actsKept, What: "cluster"}))
	})
	if err != nil {
		t.Fatal(err)
	}
	err = c.db.View(func(tx *bolt.Tx) error {
		v := NewView(tx)
		all, err := v.Acts(0, 2*actsKept)
		if err != nil {
			return err
		}
		oldest := all[len(all)-2]
		if len(all) != actsKept+2 || all[len(all)-1].Index != 1 || oldest.Index != more+2 {
			t.Errorf("%d acts are kept, the oldest are %+v, %+v", len(all), all[len(all)-1], oldest)
		}
		var paged []model.Act
		for before := uint64(0); ; {
			page, err := v.Acts(before, 999)
			if err != nil {
				return err
			}
			if len(page) == 0 {
				break
			}
			paged = append(paged, page...)
			before = page[len(page)-1].Index
		}
		if diff := cmp.Diff(all, paged); diff != "" {
			t.Error(diff)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Frequent writes evict only their own class's lines, and the chain keeps the digest of the evicted ones.
func TestAudit_EvictsPerClass(t *testing.T) {
	c := newCommands(t)
	c.note(model.AuditAdmin, "removed a member")
	c.note(model.AuditData, "the first write")
	first := c.verified()
	const more = 100 // spans several pages of the file; lines after them must still be found
	add := func(class model.AuditClass, index, lines uint64) {
		err := c.db.Update(func(tx *bolt.Tx) error {
			for i := range lines {
				if err := chainAct(entry{tx: tx}, model.Act{Index: index + i, Actor: somebody(), What: "write", Class: class}); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	add(model.AuditData, 10, more)
	early := c.verified()
	add(model.AuditData, 10+more, export.AuditKept-1)
	add(model.AuditAdmin, 2*export.AuditKept, 1)
	now := c.verified()
	all := now.Summaries(first)
	if len(all) != 2 || all[0].Lines != 2 || all[0].Same != 1 || all[1].Lines != export.AuditKept {
		t.Errorf("got %+v", all)
	}
	if err := now.Continues(first); err == nil || !strings.Contains(err.Error(), "export more often") || strings.Contains(err.Error(), "admin") {
		t.Errorf("after a gap: %v", err)
	}
	if err := now.Continues(early); err != nil {
		t.Errorf("after most lines were evicted: %v", err)
	}
	if _, err := export.ReadTrail(slices.Delete(c.trail(), 1, 2)); err == nil || !strings.Contains(err.Error(), "class data: it begins with line 102 and has only 9999 lines: older ones were deleted") {
		t.Errorf("without the oldest remaining line: %v", err)
	}
}

func TestBackup_DamageRefused(t *testing.T) {
	file := inUse(t).backup()
	for at := 0; at < len(file); at += 1 + len(file)/199 {
		for _, bit := range []byte{1, 4, 128} {
			damaged := bytes.Clone(file)
			damaged[at] ^= bit
			if _, _, err := readAll(damaged); err == nil {
				t.Errorf("bit %d of byte %d of %d flipped: accepted", bit, at, len(file))
			}
		}
		if _, _, err := readAll(file[:at]); err == nil {
			t.Errorf("cut to %d of %d bytes: accepted", at, len(file))
		}
	}
	if _, _, err := readAll(file[:len(file)-1]); err == nil {
		t.Error("a backup without its last byte was accepted")
	}
	if _, _, err := readAll(append(bytes.Clone(file), '\n')); err == nil {
		t.Error("a backup with an extra byte was accepted")
	}
	lines := bytes.SplitAfter(file, []byte("\n"))
	for name, other := range map[string][][]byte{
		"missing record":   slices.Delete(slices.Clone(lines), 5, 6),
		"duplicate record": slices.Insert(slices.Clone(lines), 5, lines[5]),
		"two swapped":      slices.Concat(lines[:5], [][]byte{lines[6], lines[5]}, lines[7:]),
	} {
		if _, _, err := readAll(bytes.Join(other, nil)); err == nil {
			t.Errorf("%s: accepted, want an error", name)
		}
	}
}

func TestProbes_BoundedAndKeepPeak(t *testing.T) {
	c := rolling(t)
	const peak = 70 // the report that contains the peak
	for i := range 1000 {
		p := model.Probes{Sent: 1, Stall: 1}
		if i == peak {
			p.Stall, p.Failed = time.Minute, 1
		}
		report := New(OpUpgradeProbed, saw(1, "1.0.0", p))
		report.At = fmt.Sprintf("%04d", i)
		c.give(report)
	}
	u := c.upgrade()
	series := u.Impact[1].Series
	if limit := seriesKept / len(u.Members); len(series) > limit || len(series) < limit/4 {
		t.Errorf("%d samples kept, want at most %d", len(series), limit)
	}
	all, at := model.Probes{}, ""
	for i, m := range series {
		if m.Stall == time.Minute {
			at = m.At
			if next := series[i+1].At; at > "0070" || next <= "0070" {
				t.Errorf("the peak is between %s and %s", at, next)
			}
		}
		all.Add(m.Probes)
	}
	if diff := cmp.Diff(u.Impact[1].Probes, all); diff != "" || at == "" {
		t.Errorf("the series has the wrong total: %s", diff)
	}
}
