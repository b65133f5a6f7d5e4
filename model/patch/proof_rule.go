package patch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// LeastBake is the time that a bake of length zero gives and asks for, so that a version still needs one passed check.
const LeastBake = time.Nanosecond

// ProofRule decides which updates a host may install.
type ProofRule struct {
	Staged         bool // the host follows first hosts
	First          []FirstHost
	Bake           time.Duration
	IgnoreUnproven bool
	// OldLists is set before a run has refreshed the first hosts. An update that one of them does not list may then be on its way.
	OldLists bool
	Withheld []model.PackageVersion
	Now      time.Time

	RequireApproval bool
	Approved        Approved
}

// FirstHost is a first host as it is now.
type FirstHost struct {
	Proof
	Name        string
	Illness     string              // "" if it is not known to be ill
	Unpatchable bool                // it is not enabled, or cannot refresh
	bySource    map[string][]string // the names of its binaries
}

// NewFirstHost indexes a record.
func NewFirstHost(name string, h Proof, illness string) FirstHost {
	f := FirstHost{Proof: h, Name: name, Illness: illness, bySource: map[string][]string{}}
	for name, p := range h.Packages {
		source := cmp.Or(p.Source, name)
		f.bySource[source] = append(f.bySource[source], name)
	}
	return f
}

// Verdict is the result of a ProofRule for one update.
type Verdict struct {
	State     model.UpdateState
	Why       string
	Hosts     []string             // the first hosts that cause the state
	Installed []string             // the first hosts that have the update
	Remaining time.Duration        // of its bake, or of its wait as an untried update
	Awaited   bool                 // it is unproven only until the first hosts' next patch
	Approval  model.UpdateApproval // zero if there is none
}

// Judge applies the rule to an update for a host of a platform.
func (r ProofRule) Judge(platform Platform, o Offer) Verdict {
	found := map[standing][]string{} // the first hosts' names
	why := map[standing]string{}
	v := Verdict{Approval: r.Approved[VersionOf(o.Update)]}
	for _, h := range r.First {
		e := h.examine(platform, o.Update, max(r.Bake, LeastBake), v.Approval)
		if e.unlisted && r.OldLists && r.IgnoreUnproven {
			e = testimony{standing: awaited, why: h.Name + " has yet to list it"}
		}
		found[e.standing] = append(found[e.standing], h.Name)
		why[e.standing] = cmp.Or(why[e.standing], e.why)
		v.Remaining = max(v.Remaining, e.remaining)
		if e.installed {
			v.Installed = append(v.Installed, h.Name)
		}
	}
	isUntried := found[differs] != nil || len(found[lacksSource]) == len(r.First)
	if isUntried && r.Bake > 0 && !v.Approval.Now {
		v.Remaining = max(v.Remaining, timetext.Stored(o.Seen).Add(r.Bake).Sub(r.Now))
	}
	is := func(state model.UpdateState, why string, hosts ...string) Verdict {
		v.State, v.Why, v.Hosts = state, why, hosts
		return v
	}
	var also string
	if r.LacksApproval(o.Update) {
		also = "; it also needs an approval"
	}
	switch {
	case r.withholds(o.Update):
		return is(model.UpdateWithheld, "see `theseus host withhold`")
	case !r.Staged:
		return Verdict{State: model.UpdateReady}
	case o.Withdrawn:
		return is(model.UpdateWithdrawn, "its repository no longer offers it")
	case len(r.First) == 0:
		return is(model.UpdateNoFirst, "no first host is left")
	case found[wentBack] != nil:
		return is(model.UpdateUnproven, why[wentBack], found[wentBack]...)
	case found[differs] != nil && !r.IgnoreUnproven:
		return is(model.UpdateUnproven, why[differs], found[differs]...)
	case found[awaited] != nil:
		v.Awaited = true
		return is(model.UpdateUnproven, why[awaited], found[awaited]...)
	case found[ill] != nil:
		return is(model.UpdateIll, why[ill], found[ill]...)
	case found[bakes] != nil:
		return is(model.UpdateBaking, "the first hosts have not run it for the whole bake"+also, found[bakes]...)
	case isUntried && v.Remaining > 0:
		return is(model.UpdateUntried, "the first hosts do not try it, so it waits for "+timetext.Span(r.Bake)+" from its first sight"+also)
	case r.LacksApproval(o.Update) && isUntried:
		return is(model.UpdateUnapproved, "nobody has approved it, and the first hosts have not tried it")
	case r.LacksApproval(o.Update):
		return is(model.UpdateUnapproved, "nobody has approved it")
	case isUntried:
		return is(model.UpdateReady, "the first hosts have not tried it")
	}
	return is(model.UpdateProven, "")
}

func (r ProofRule) withholds(u Update) bool {
	if len(r.Withheld) == 0 {
		return false
	}
	sources := map[string]string{}
	for _, one := range u.Binaries {
		sources[bareName(one.Name)] = u.Source
	}
	return len(WithheldNames(u.Binaries, r.Withheld, sources)) > 0
}

// standing is what one first host says about an update. Among the binaries of a source, the highest counts.
type standing int

const (
	lacksSource standing = iota
	proves
	bakes
	ill
	differs
	awaited // its next patch installs the update, so it does not differ on purpose
	wentBack
)

type testimony struct {
	standing
	why       string
	remaining time.Duration
	installed bool
	unlisted  bool
}

func (h FirstHost) examine(platform Platform, u Update, bake time.Duration, approval model.UpdateApproval) (worst testimony) {
	if h.Platform != platform && h.Platform != "" && platform != "" {
		return testimony{}
	}
	if len(h.Packages) == 0 {
		return testimony{standing: differs, why: "the packages of " + h.Name + " are unknown"}
	}
	for _, one := range h.counterparts(u) {
		p, needed := h.Packages[one.Name], bake
		if approval.Now && p.Changed <= approval.At { // a later installation bakes anew
			needed = LeastBake
		}
		t := h.examineBinary(p, one.To, needed)
		if cmp.Or(cmp.Compare(t.standing, worst.standing), cmp.Compare(t.remaining, worst.remaining)) > 0 {
			worst = t
		}
	}
	if worst.standing < differs || worst.installed {
		return worst
	}
	if missing := h.explainMissing(u); worst.standing == differs || missing.standing == awaited {
		return missing
	}
	return worst
}

func (h FirstHost) explainMissing(u Update) testimony {
	i := slices.IndexFunc(h.Offers, func(o Offer) bool { return o.Is(u) })
	switch {
	case h.Unpatchable:
		return testimony{standing: differs, why: h.Name + " is not enabled, or cannot refresh"}
	case i < 0:
		return testimony{standing: differs, why: h.Name + " has another version", unlisted: true}
	case h.Offers[i].Held() != "":
		return testimony{standing: differs, why: KeptBack(h.Name, h.Offers[i].Held())}
	}
	return testimony{standing: awaited, why: h.Name + " has yet to install it"}
}

// counterparts returns the host's binaries that stand for an update, with the versions that they must have had.
//
// Only an image stands for a kernel. A host that boots another flavour may have headers and tools from the same source.
func (h FirstHost) counterparts(u Update) []model.PackageChange {
	siblings := h.bySource[u.Source]
	all := h.among(siblings, u)
	if !slices.ContainsFunc(u.Binaries, isImage) || slices.ContainsFunc(all, isImage) {
		return all
	}
	var images []string
	for _, name := range siblings {
		if IsKernel(name) {
			images = append(images, name)
		}
	}
	if images == nil {
		return nil
	}
	return append(all, h.sameBuild(images, u)...)
}

func isImage(one model.PackageChange) bool { return IsKernel(bareName(one.Name)) }

// among returns the binaries of an update that the host has. If it has none, its siblings from that source count.
func (h FirstHost) among(siblings []string, u Update) (all []model.PackageChange) {
	for _, one := range u.Binaries {
		one.Name = bareName(one.Name)
		if _, installed := h.Packages[one.Name]; installed {
			all = append(all, one)
		}
	}
	if all != nil || siblings == nil {
		return all
	}
	return h.sameBuild(siblings, u)
}

// sameBuild returns the siblings that have had a version of an update, whatever their epoch, or else one that lacks it.
func (h FirstHost) sameBuild(siblings []string, u Update) (all []model.PackageChange) {
	for _, name := range siblings {
		for _, version := range h.Packages[name].versions() {
			if slices.ContainsFunc(u.Binaries, func(one model.PackageChange) bool { return withoutEpoch(one.To) == withoutEpoch(version) }) {
				all = append(all, model.PackageChange{Name: name, To: version})
			}
		}
	}
	if all == nil {
		return []model.PackageChange{{Name: slices.Min(siblings), To: u.Version()}}
	}
	return all
}

func withoutEpoch(version string) string { return version[strings.Index(version, ":")+1:] }

func (p Package) versions() []string {
	all := []string{p.Version, p.Dropped}
	for _, f := range p.Former {
		all = append(all, f.Version)
	}
	return all
}

func (h FirstHost) examineBinary(p Package, version string, bake time.Duration) testimony {
	t := testimony{standing: proves, installed: p.Version == version}
	provenBefore := slices.ContainsFunc(p.Former, func(f Former) bool { return f.Version == version && f.Healthy >= bake })
	if t.installed && !provenBefore {
		t.remaining = max(0, bake-h.healthy(p.Batch))
	}
	switch {
	case p.Dropped == version:
		return testimony{standing: wentBack, why: h.Name + " has gone back from it"}
	case !t.installed && !provenBefore:
		return testimony{standing: differs}
	case t.installed && h.Illness != "":
		t.standing = ill
		t.why = h.Name + ": " + h.Illness
	case p.Batch == 0 && !provenBefore:
		return testimony{standing: differs, why: h.Name + " needs a reboot or a restart to run it", installed: true}
	case t.remaining > 0:
		t.standing = bakes
	}
	return t
}

// Shown returns an update with its verdict, as the API has it.
func (v Verdict) Shown(u Update) model.JudgedUpdate {
	shown := model.JudgedUpdate{Source: u.Source, Version: u.Version(), State: v.State, Why: v.Why}
	for _, one := range u.Binaries {
		shown.Packages = append(shown.Packages, one.Name)
	}
	return shown
}
