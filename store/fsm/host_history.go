package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/kind"
)

// OpHostObserve records the state of a host.
const OpHostObserve Op = "host.observe"

// HostObserve holds a result of evidence.Observe. It is refused if the host has a turn, or has had one since.
type HostObserve struct {
	Member  string             `json:"member"`
	Host    evidence.Host      `json:"host"`
	Changes []model.HostChange `json:"changes,omitempty"`
}

func observeHost(e entry, c HostObserve) error {
	v := NewView(e.tx)
	m, err := v.Member(c.Member)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(c.Changes, func(one model.HostChange) bool { return one.Run+one.By != "" }) {
		return ErrInvalid // a member cannot name a user
	}
	old, err := v.RecordedHost(m.Name)
	if err != nil {
		return err
	}
	runs, err := v.Runs()
	if err != nil {
		return err
	}
	if old.Revision != c.Host.Revision || slices.ContainsFunc(runs, func(u *model.Upgrade) bool { return ChangesHost(u, m.ID) }) {
		return ErrConflict
	}
	if err := explainFound(e, c); err != nil {
		return err
	}
	return e.writeEvidence(func(w *evidenceWriter) error {
		if err := w.charge(m.Name, c); err != nil {
			return err
		}
		return w.putHost(m.Name, c.Host, c.Changes...)
	})
}

// explainFound attributes the found changes of c to the host's maintenance. The reason has no field of its own.
func explainFound(e entry, c HostObserve) error {
	if b, err := behaviourIn(e.tx); err != nil || !b.explainsFound {
		return err
	}
	m, err := findMaintenance(e, c.Member)
	if err != nil || m == nil || m.Step == model.MaintenanceEntering {
		return err
	}
	for i := range c.Changes {
		if c.Changes[i].Kind == model.ChangeFound {
			c.Changes[i].By = m.By + ", in maintenance: " + m.Reason
		}
	}
	return nil
}

// ChangesHost reports whether a member has begun a turn of a patch or a reboot.
func ChangesHost(u *model.Upgrade, member string) bool {
	turn := u.TurnOf(member)
	return kind.Of(u).TakesHost && turn != nil && turn.Claimed
}

// recordTurn adds a turn that has just ended to its host's history.
func recordTurn(e entry, u *model.Upgrade, row model.Progress) error {
	m, known, err := get[model.Member](e.tx, bucketMembers, []byte(row.ID))
	if err != nil || !known {
		return err
	}
	return e.writeEvidence(func(w *evidenceWriter) error {
		h, err := NewView(e.tx).RecordedHost(m.Name)
		if err != nil {
			return err
		}
		by, err := orderedBy(NewView(e.tx), u)
		if err != nil {
			return err
		}
		change := h.AddTurn(u, row, by)
		return w.putHost(m.Name, h, change)
	})
}

// recordRelease adds to a host's history that its row in an upgrade of services has ended.
func recordRelease(e entry, u *model.Upgrade, row model.Progress) error {
	r, err := NewView(e.tx).Recorded("")
	if err != nil || !Separate(r.Level, u.Archive) {
		return err
	}
	m, known, err := get[model.Member](e.tx, bucketMembers, []byte(row.ID))
	b := u.Archive.Build(row.Service)
	if err != nil || !known || b == nil {
		return err
	}
	change := evidence.Release(u, row, *b)
	return e.writeEvidence(func(w *evidenceWriter) error {
		return w.log(evidence.ChangeSubject+m.Name, evidence.Record{Change: &change})
	})
}

// orderedBy names the user or the schedule that has started a run, and the user who has repeated it.
func orderedBy(v *View, u *model.Upgrade) (string, error) {
	if u.Runs == 1 {
		return u.By, nil
	}
	acts, err := Past{v}.ActsOf(model.AuditUpgrade, 0, 100)
	if i := slices.IndexFunc(acts, func(a model.Act) bool { return a.At == u.Started }); i >= 0 {
		return u.By + ", repeated by " + acts[i].By, err
	}
	return u.By + ", repeated", err
}

func (w *evidenceWriter) putHost(name string, h evidence.Host, changes ...model.HostChange) error {
	if h.Revision == 0 {
		if err := w.forgetHosts(); err != nil {
			return err
		}
	}
	h.Revision++
	h.Recorded = cmp.Or(h.Recorded, w.at)
	for _, c := range changes {
		if err := w.log(evidence.ChangeSubject+name, evidence.Record{Change: &c}); err != nil {
			return err
		}
	}
	return w.set(evidence.HostPrefix+name, evidence.Record{Host: &h})
}

// forgetHosts drops the state of former members once it has expired.
func (w *evidenceWriter) forgetHosts() error {
	v := NewView(w.tx)
	members, err := v.Members()
	if err != nil {
		return err
	}
	for _, name := range v.RecordedHosts() {
		if slices.ContainsFunc(members, func(m model.Member) bool { return m.Name == name }) {
			continue
		}
		h, err := v.RecordedHost(name)
		if err == nil && w.expired(max(h.Heard, h.Recorded)) {
			err = w.remove(evidence.HostPrefix + name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RecordedHosts names the hosts with a recorded state, including those of former members.
func (v *View) RecordedHosts() (names []string) {
	prefix := []byte(evidence.HostPrefix)
	c := v.tx.Bucket(bucketEvidence).Cursor()
	for key, _ := c.Seek(prefix); bytes.HasPrefix(key, prefix); key, _ = c.Next() {
		names = append(names, string(key[len(prefix):]))
	}
	return names
}

// RecordedHost returns the last recorded state of a host, or the zero Host.
func (v *View) RecordedHost(name string) (evidence.Host, error) {
	r, err := evidenceAt(v.tx, evidence.HostPrefix+name)
	if r.Host == nil {
		return evidence.Host{}, err
	}
	return *r.Host, err
}

// EachHostChange visits the changes that were recorded at or after a time, oldest first. It decodes only those
// that wanted accepts by their host's name and their JSON.
func (v *View) EachHostChange(since string, wanted func(name string, raw []byte) bool, visit func(string, model.HostChange) error) error {
	c := v.tx.Bucket(bucketEvidence).Cursor()
	for key, raw := c.Seek([]byte(evidence.LogPrefix + since)); key != nil; key, raw = c.Next() {
		_, subject := evidence.SplitKey(key)
		name, isChange := strings.CutPrefix(subject, evidence.ChangeSubject)
		if !isChange || !wanted(name, raw) {
			continue
		}
		r := evidence.Record{Change: &model.HostChange{}}
		if err := decodeRecord(bucketEvidence, key, raw, &r); err != nil {
			return err
		}
		if err := visit(name, *r.Change); err != nil {
			return err
		}
	}
	return nil
}
