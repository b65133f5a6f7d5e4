package patch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// reportLimit is how many bytes of records one report may hold in memory.
const reportLimit = 96 << 20

// sources holds hosts by name.
type sources map[string]*hostreport.Source

// Report asks the selected hosts for their state, and adds their recorded changes.
func (s *Service) Report(ctx context.Context, q hostreport.Query) (r model.HostReport, err error) {
	if r, err = hostreport.Begin(q, time.Now()); err != nil {
		return r, err
	}
	p, err := s.Look()
	if err != nil {
		return r, err
	}
	r.Cluster = p.Cluster.ID
	selected, asked, err := s.selectSources(p, q.On)
	if err != nil {
		return r, err
	}
	began := model.Stamp(time.Now())
	statuses := s.Agents.Statuses(ctx, asked)
	var fix *hostreport.Fix
	err = s.Records.View(func(v *fsm.View) (err error) {
		if err := selected.complete(v, p, statuses, began); err != nil {
			return err
		}
		if r.CVE == "" {
			return selected.addChanges(v, r, func(*hostreport.Source, []byte) bool { return true })
		}
		fix, err = selected.traceFix(v, r.CVE)
		return err
	})
	if err != nil {
		return r, err
	}
	if fix != nil {
		s.askChangelogs(ctx, asked, selected, fix, r.CVE)
	}
	err = s.Records.View(func(v *fsm.View) error { return selected.fill(&r, v, fix) })
	return r, errors.Join(err, ctx.Err())
}

// askChangelogs adds what the hosts' installed changelogs say about a CVE id.
func (s *Service) askChangelogs(ctx context.Context, members map[string]model.Member, all sources, fix *hostreport.Fix, cve string) {
	var calls sync.WaitGroup
	for id, m := range members {
		source := all[m.Name]
		if source.Status == nil {
			continue
		}
		if packages := fix.Changelogs(*source.Status); packages != nil {
			calls.Go(func() { source.Mentions, source.MentionsError = s.Agents.Mentions(ctx, id, cve, packages) })
		}
	}
	calls.Wait()
}

// selectSources returns the present and former hosts that a selector matches, and the members of the present ones.
func (s *Service) selectSources(p ledger.Picture, selector string) (selected sources, members map[string]model.Member, err error) {
	all := maps.Clone(p.Members)
	err = s.Records.View(func(v *fsm.View) error {
		for _, name := range v.RecordedHosts() {
			if _, present := p.Named(name); !present {
				all[name] = model.Member{Name: name}
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	ids := slices.Collect(maps.Keys(all))
	if selector != "" {
		if ids, err = label.Select(selector, all, p.Labels); err != nil {
			return nil, nil, model.Problemf(model.NotFound, "%v", err)
		}
	}
	selected, members = sources{}, map[string]model.Member{}
	for _, id := range ids {
		m := all[id]
		selected[m.Name] = &hostreport.Source{Name: m.Name, Labels: p.Labels[id], Removed: m.ID == ""}
		if m.ID != "" {
			members[id] = m
		}
	}
	return selected, members, nil
}

// complete adds the recorded states, and the answers to the question that was asked at the time of p.
func (all sources) complete(v *fsm.View, p ledger.Picture, statuses map[string]turn.InventoryStatus, asked string) error {
	runs, err := v.Runs()
	if err != nil {
		return err
	}
	runs = append(runs, p.Runs...)
	for name, s := range all {
		if s.Host, err = v.RecordedHost(name); err != nil {
			return err
		}
		m, _ := p.Named(name)
		if status, answered := statuses[m.ID]; answered {
			s.Status = &status.HostStatus
		}
		s.InTurn = slices.ContainsFunc(runs, func(up *model.Upgrade) bool {
			row := up.Member(m.ID)
			return fsm.ChangesHost(up, m.ID) || row != nil && row.Host != nil && row.Settled > asked
		})
	}
	return nil
}

func (all sources) fill(r *model.HostReport, v *fsm.View, fix *hostreport.Fix) error {
	for _, name := range slices.SortedFunc(maps.Keys(all), natural.Compare) {
		s := all[name]
		s.Update(time.Now())
		if !s.Removed || r.On != "" || s.Heard >= r.Since || len(s.Changes) > 0 {
			r.Hosts = append(r.Hosts, s.Report(*r, fix))
		}
	}
	kept, err := v.Retention()
	if kept.Dropped > r.Since {
		r.Notes = append(r.Notes, fmt.Sprintf("Changes up to %s are no longer kept: the retention is %d days and %d MiB.",
			hostreport.Minute(kept.Dropped), kept.Days, kept.MiB))
	}
	return err
}

// addChanges adds the wanted changes of a report's period.
func (all sources) addChanges(v *fsm.View, period model.HostReport, wanted func(s *hostreport.Source, raw []byte) bool) error {
	var size, total int
	return v.EachHostChange(period.Since, func(name string, raw []byte) bool {
		size = len(raw)
		return all[name] != nil && wanted(all[name], raw)
	}, func(name string, c model.HostChange) error {
		if hostreport.InPeriod(period, c) {
			all[name].Changes = append(all[name].Changes, c)
			total += size
		}
		if total > reportLimit {
			return model.Problemf(model.Refused, "the report would hold more than %d MiB of records: select fewer hosts or a shorter period", reportLimit>>20)
		}
		return nil
	})
}

// traceFix learns from all hosts which versions fix a CVE id, and adds the changes of those packages.
func (all sources) traceFix(v *fsm.View, id string) (fix *hostreport.Fix, err error) {
	fix = hostreport.NewFix(id)
	states := map[string]evidence.Host{}
	for _, name := range v.RecordedHosts() {
		if states[name], err = v.RecordedHost(name); err != nil {
			return nil, err
		}
	}
	for name, s := range all {
		present := *s
		present.Update(time.Now())
		fix.Learn(s.Host, s.Pending, s.Fixes)
		states[name] = present.Host
	}
	for _, h := range states {
		fix.Learn(h, h.Pending, h.Fixes)
	}
	err = v.EachHostChange("", func(_ string, raw []byte) bool { return bytes.Contains(raw, []byte(id)) },
		func(name string, c model.HostChange) error {
			fix.Learn(states[name], c.Packages, c.Fixes)
			return nil
		})
	if err != nil {
		return nil, err
	}
	return fix, all.addChanges(v, model.HostReport{}, func(s *hostreport.Source, raw []byte) bool {
		return slices.ContainsFunc(fix.Packages(states[s.Name].Distribution), func(name string) bool { return bytes.Contains(raw, []byte(name)) })
	})
}

// Retention returns the bounds of the hosts' history, and its size.
func (s *Service) Retention() (status model.RetentionStatus, err error) {
	err = s.Records.View(func(v *fsm.View) (err error) {
		status, err = v.Retention()
		return err
	})
	return status, err
}

// SetRetention drops the records beyond the new bounds at once.
func (s *Service) SetRetention(ctx context.Context, r model.Retention) error {
	err := s.Propose(ctx, fsm.OpRetentionSet, r)
	if errors.Is(err, fsm.ErrInvalid) {
		return model.Problemf(model.Malformed, "the retention must be %d to %d days, and %d to %d MiB",
			evidence.MinDays, evidence.MaxDays, evidence.MinMiB, evidence.MaxMiB)
	}
	return err
}
