package control

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// verification collects the results for one VerifyReport.
type verification struct {
	by *Verifier
	ledger.Picture
	release *model.Upgrade // the upgrade that installed the current version, if any
	rows    map[string]*model.VerifyMember

	mu     sync.Mutex // guards report
	report model.VerifyReport
}

// newVerification starts a report from the records alone.
func newVerification(by *Verifier, p ledger.Picture) *verification {
	v := &verification{by: by, Picture: p, release: currentRelease(p), rows: map[string]*model.VerifyMember{}}
	v.report = model.VerifyReport{Version: p.Cluster.Version, Cluster: p.Cluster.Version, Findings: []model.Finding{}, Notes: []string{}}
	if v.release != nil {
		v.report.Version, v.report.Archive = v.release.Archive.Version, "sha256:"+v.release.Archive.Digest
	}
	if v.report.Version != v.report.Cluster {
		back := "it can be rolled back"
		if why := report.BoundText(p, v.release); why != "" {
			back = "it cannot be rolled back: " + why
		}
		v.report.Notes = append(v.report.Notes, fmt.Sprintf("the upgrade to %s is not completed: the cluster version is %s, and %s", v.report.Version, v.report.Cluster, back))
	}
	v.report.Notes = append(v.report.Notes, report.MigrationNotes(p)...)
	for _, f := range report.MigrationsUnderWay(p) {
		v.addFinding(f)
	}
	for _, m := range p.Members {
		v.rows[m.ID] = &model.VerifyMember{ID: m.ID, Name: m.Name, Observer: m.Observer, Version: m.Version, Image: m.Image}
	}
	return v
}

// currentRelease returns the upgrade that installed the running version: the current one if it has finished,
// or else the last one if the cluster is still at its version. It may return nil.
func currentRelease(p ledger.Picture) *model.Upgrade {
	if up := p.Own(); up != nil && up.Phase == model.PhaseFinished {
		return up
	}
	if r := p.Release; r != nil && r.Archive.Version == p.Cluster.Version {
		return r
	}
	return nil
}

func (v *verification) addFinding(f model.Finding) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f.Severity = model.Hard
	v.report.Findings = append(v.report.Findings, f)
}

// askAll queries all members concurrently.
func (v *verification) askAll(ctx context.Context) {
	var wg sync.WaitGroup
	for _, m := range v.Members {
		wg.Go(func() {
			s, err := v.standingOf(ctx, m)
			if err != nil {
				v.addFinding(peer.Finding(m, err))
				return
			}
			v.checkMember(m, s)
		})
	}
	wg.Wait()
}

func (v *verification) standingOf(ctx context.Context, m model.Member) (s Standing, err error) {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	err = v.by.Cluster.Call(ctx, m.ID, PathStanding, struct{}{}, &s)
	return s, err
}

// checkMember compares a member's response with its record, and with the expected version. A member on a
// binary that no upgrade installed is reported by addIssues.
func (v *verification) checkMember(m model.Member, s Standing) {
	row := v.rows[m.ID]
	row.Version, row.Image, row.Applied, row.OK = s.Version, s.Image, s.Applied, true
	if s.Image != m.Image || s.Version != m.Version {
		v.addFinding(model.Finding{Name: model.FindingRecord, Member: m.Name, What: "its version is not recorded",
			Measured: s.Version + " " + s.Image, Limit: m.Version + " " + m.Image, Remedy: "try again, since the member reports its version automatically; otherwise restart it"})
	}
	if s.Lost != "" {
		v.addFinding(model.Finding{Name: model.FindingCapabilities, Member: m.Name, What: "its binary lacks capabilities that the previous one has",
			Measured: "without " + s.Lost, Limit: "as before",
			Remedy: "set all capabilities of the previous binary with setcap, and restart it (docs/manual-upgrade.md)"})
	}
	if len(report.Unexpected(v.Picture, m)) == 0 {
		v.checkVersion(m, s)
	}
}

func (v *verification) checkVersion(m model.Member, s Standing) {
	remedy := report.RemedyUnexpected(v.Picture, m)
	if v.release != nil {
		if row := v.release.Member(m.ID); row != nil && !rollout.Finished(*row) {
			remedy = "it was left out of the upgrade, and is upgraded automatically: " + report.StatusHint
			if rollout.LeftOut(v.release, m) {
				remedy = "it " + report.FollowText(v.release, m)
			}
		}
		want := v.release.Archive.Images[m.Platform]
		if want != "" && s.Image != want && s.Version == v.report.Version {
			v.addFinding(model.Finding{Name: model.FindingImage, Member: m.Name, What: "runs a different build of " + s.Version + " than the release on record",
				Measured: s.Image, Limit: want, Remedy: remedy})
		}
	}
	if s.Version != v.report.Version {
		v.addFinding(model.Finding{Name: model.FindingVersion, Member: m.Name, What: "runs a different version than the cluster",
			Measured: s.Version, Limit: v.report.Version, Remedy: remedy})
	}
}

func (v *verification) addIssues() error {
	p := v.Picture
	p.Unable = v.by.Cluster.Unable()
	p, err := ledger.WithPast(v.by.Records, p, func(m model.Member) bool { return len(report.Unexpected(p, m)) > 0 })
	for _, issue := range report.PresentIssues(p) {
		asDrift := func(f model.Finding) bool {
			return f.Name == model.FindingDrift && f.Member == issue.Member && f.What == issue.What
		}
		if !slices.ContainsFunc(v.report.Findings, asDrift) {
			v.addFinding(issue)
		}
	}
	return err
}

// done sorts the report and marks each member without findings as OK.
func (v *verification) done() model.VerifyReport {
	slices.SortFunc(v.report.Findings, func(a, b model.Finding) int {
		return natural.Compare(a.Member+" "+a.Name+" "+a.What, b.Member+" "+b.Name+" "+b.What)
	})
	for _, id := range slices.Sorted(maps.Keys(v.rows)) {
		row := *v.rows[id]
		row.OK = !slices.ContainsFunc(v.report.Findings, func(f model.Finding) bool { return f.Member == row.Name })
		v.report.Members = append(v.report.Members, row)
	}
	slices.SortFunc(v.report.Members, func(a, b model.VerifyMember) int { return natural.Compare(a.Name+" "+a.ID, b.Name+" "+b.ID) })
	v.report.OK = len(v.report.Findings) == 0
	return v.report
}
