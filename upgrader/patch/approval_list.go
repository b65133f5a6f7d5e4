package patch

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// This file gathers what an approver needs to know. An update has one row for all hosts, so the row has the worst of their
// answers, and the sum of their lists.

func listForApproval(f turn.ProofFacts, up *model.Upgrade) (list model.ApprovalList, err error) {
	rule, err := f.Rule(f.TermsOfRun(up))
	if err != nil {
		return list, err
	}
	rule.Withheld = append(rule.Withheld, up.Withheld...)
	list = model.ApprovalList{Run: up.ID, Required: rule.RequireApproval, Updates: []model.ApprovalUpdate{}}
	rows := map[string]*model.ApprovalUpdate{} // by version
	for _, m := range those(byName(f.Members), func(m model.Member) bool { return turn.FollowsProofs(up, m.ID) }) {
		planned := turn.PlannedUpdates(up, m.ID)
		if len(planned) == 0 {
			continue
		}
		h, err := readFollower(f, up, m, rule)
		if err != nil {
			return list, err
		}
		if h.work.Reboot {
			list.Reboots = append(list.Reboots, m.Name)
		}
		for _, u := range planned {
			h.addTo(rows, u)
		}
	}
	versions := slices.Sorted(maps.Keys(rows))
	list.Digest = fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.Join(versions, "\n"))))
	for _, version := range versions {
		row := rows[version]
		natural.Sort(row.CVEs)
		row.CVEs = slices.Compact(row.CVEs)
		list.Updates = append(list.Updates, *row)
	}
	return list, nil
}

// follower is a host that waits for the first ones.
type follower struct {
	patch.Proof
	name     string
	work     model.HostWork
	rule     patch.ProofRule
	started  string // of the run
	upToDate bool   // its lists of updates are recent and whole
}

func readFollower(f turn.ProofFacts, up *model.Upgrade, m model.Member, rule patch.ProofRule) (h follower, err error) {
	h = follower{name: m.Name, work: *up.Member(m.ID).Host, rule: rule, started: up.Started}
	h.Proof, err = f.Host(m.ID)
	if err != nil {
		return h, err
	}
	state, err := f.View.PatchState(m.ID)
	h.upToDate = state != nil && !state.Unknown && len(h.Packages) > 0
	return h, err
}

func (h follower) addTo(rows map[string]*model.ApprovalUpdate, u patch.Update) {
	offer := h.Offer(u, h.started)
	v := h.rule.Judge(h.Platform, offer)
	if v.State == model.UpdateWithheld || !h.MayLack(u) {
		return
	}
	version, shown, bake := patch.VersionOf(u), v.Shown(u), h.rule.Baked(h.Platform, offer)
	row := rows[version]
	if row == nil {
		row = &model.ApprovalUpdate{JudgedUpdate: shown, ApprovedBy: v.Approval.By, Bake: bake, Superseded: model.NeedNo}
		rows[version] = row
	}
	bestFirst := []model.BakeResult{model.Baked, model.Baking, model.BakeUnproven, model.BakeUntried}
	if slices.Index(bestFirst, bake) > slices.Index(bestFirst, row.Bake) {
		row.Bake = bake
		row.State, row.Why = shown.State, shown.Why
	}
	row.Packages = local.AppendMissing(row.Packages, shown.Packages...)
	row.Security = row.Security || isSecurity(u)
	row.Hosts = local.AppendMissing(row.Hosts, h.name)
	if old := u.Replaced(); old != "" {
		row.From = local.AppendMissing(row.From, old)
	}
	h.addFixes(row, shown.Packages)
	restarts, known := h.work.Restarts[u.Source]
	row.Restarts = local.AppendMissing(row.Restarts, restarts.Units...)
	row.Reboot = row.Reboot || restarts.Reboot
	row.RestartsUnknown = row.RestartsUnknown || !known
	h.addSuccessor(row, u)
}

func (h follower) addFixes(row *model.ApprovalUpdate, binaries []string) {
	for _, f := range h.work.Fixes {
		if slices.ContainsFunc(f.Packages, func(name string) bool { return slices.Contains(binaries, name) }) {
			row.CVEs = append(row.CVEs, f.CVEs...)
			row.CVEsUnknown = cmp.Or(row.CVEsUnknown, f.Unknown)
		}
	}
}

// addSuccessor asks the first hosts too, whose lists may be newer.
func (h follower) addSuccessor(row *model.ApprovalUpdate, u patch.Update) {
	later := h.LaterThan(u)
	for _, first := range h.rule.First {
		if first.Platform == h.Platform {
			later = cmp.Or(later, first.LaterThan(u))
		}
	}
	switch {
	case row.Superseded == model.NeedYes:
	case later != "":
		row.Superseded = model.NeedYes
		row.SupersededBy = later
	case !h.upToDate:
		row.Superseded = model.NeedUnknown
	}
}
