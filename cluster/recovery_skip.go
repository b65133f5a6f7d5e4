package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// SkipEntry skips the log entry named by datadir.AskToSkip, if any. The data directory must be locked, with
// nothing in it open. It resumes after a crash.
func SkipEntry(dir string, log *slog.Logger) error {
	e, some, err := datadir.ToSkip(dir)
	if err != nil || !some {
		return err
	}
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		return err
	}
	done, err := replaceEntry(s, e)
	if err = errors.Join(err, s.Close()); err != nil {
		return fmt.Errorf("skip log entry %d, as requested in %s: %w", e.Index, filepath.Join(dir, "skip-entry.json"), err)
	}
	log.Warn("processed the request to skip a log entry", "index", e.Index, "digest", e.Digest, "result", done)
	return datadir.EndSkipping(dir)
}

// replaceEntry replaces an entry that cannot be applied, and raises the term of that entry and all later ones. Raft
// treats entries with the same index and term as identical, so without new terms a member that is down would
// keep the bad entry. With new terms, Raft overwrites that member's entries before the member commits the bad
// one. Every member adds the same termLeap, so their logs compare as before: the most complete one wins the
// election, and shared entries stay identical.
func replaceEntry(s *store.Store, e datadir.LogEntry) (done string, err error) {
	if e.Index <= s.Applied() {
		return "this member has already skipped it", s.View(func(v *fsm.View) error {
			acts, err := v.Acts(e.Index+1, 1)
			if err == nil && !fsm.IsSkipped(acts, e.Index, e.Digest) {
				err = model.Problemf(model.Conflict, "this member has applied it, so the entry cannot be skipped: install this member's version on the members that cannot apply it. Remove the file to start this member")
			}
			return err
		})
	}
	logs, err := entriesFrom(s, e.Index)
	if err != nil {
		return "", err
	}
	if len(logs) == 0 {
		return "this member has not received that entry, and will get the replacement entry from the other members", nil
	}
	at := logs[0]
	skipped := fsm.Skipped(e.Index, e.Digest, at.AppendedAt).Encode()
	switch found := fsm.EntryDigest(at.Data); {
	case found == fsm.EntryDigest(skipped):
		return "this member was about to skip it", nil
	case at.Type != raft.LogCommand || found != e.Digest:
		return "", model.Problemf(model.Conflict, "the digest of that entry is %s, not the requested one: nothing has changed. Remove the file to start this member", found)
	}
	at.Data = skipped
	for _, l := range logs {
		l.Term += termLeap
	}
	if err := raiseTerm(s, logs[len(logs)-1].Term+termLeap/2); err != nil {
		return "", err
	}
	return "skipped", s.Log().StoreLogs(logs)
}

// entriesFrom returns the log entries from index on.
func entriesFrom(s *store.Store, index uint64) (logs []*raft.Log, err error) {
	last, err := s.Log().LastIndex()
	for i := index; err == nil && i <= last; i++ {
		l := new(raft.Log)
		err = s.Log().GetLog(i, l)
		logs = append(logs, l)
	}
	return logs, err
}
