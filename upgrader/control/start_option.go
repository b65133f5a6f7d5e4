package control

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
)

// differingOptions returns the names of the options that differ between a and b. The start time is not
// recorded, so it is not compared.
func differingOptions(a, b model.Options) (names []string) {
	ofA, ofB := option.Of(&a), option.Of(&b)
	for _, o := range option.Table {
		if !slices.Equal(slices.Sorted(slices.Values(ofA[o.Name])), slices.Sorted(slices.Values(ofB[o.Name]))) {
			names = append(names, o.Name)
		}
	}
	slices.Sort(names)
	return names
}

// IneffectiveOptions returns findings for options that can have no effect on this upgrade, so that they are not
// silently ignored.
func IneffectiveOptions(p ledger.Picture, run *model.Upgrade, o model.Options) (found []model.Finding) {
	add := func(option, why, remedy string) {
		found = append(found, preflight.Hard(preflight.Options, "run option "+option+" has no effect: "+why, remedy))
	}
	up, k := service.ShownPass(run), kind.Of(run)
	for _, opt := range option.Table {
		if why, remedy := startRefusal(p, run, o, opt.Name); why != "" && opt.Group != option.Selecting { // see selectHosts
			add(opt.Name, why, remedy)
		}
	}
	if !k.CanRevert && o.OnFailure == model.OnFailureRollback {
		add("onFailure", k.NoRollback, "leave it out")
	}
	if k.TakesHost && (o.Soak > 0 || o.Hold) {
		add(map[bool]string{true: "hold", false: "soak"}[o.Hold], k.NoRollback, "use --hold-after 1 to look at the first host, or a longer --probation")
	}
	a := up.Archive
	if o.Throttle > 0 && len(a.Migrations) == 0 {
		add("throttle", k.Name(a)+" has no migrations", "leave it out")
	}
	if o.Throttle > 0 && len(a.Migrations) > 0 && a.OfServices() {
		add("throttle", "a service's migrations set their own pace", "leave it out")
	}
	moves := func(m model.Migration) bool { return m.Phase == model.Migrate }
	if o.Mode == model.ModeBackground && !slices.ContainsFunc(a.Migrations, moves) {
		add("mode", "no data is migrated by "+k.Name(a), "leave it out; --hold makes the completion wait for you")
	}
	if o.Stall > 0 && (o.Mode == model.ModeBackground || a.OfServices() || !slices.ContainsFunc(a.Migrations, moves)) {
		add("stall", "no migration of "+k.Name(a)+" blocks other writes", "leave it out")
	}
	if why := report.BoundText(p, run); o.OnFailure == model.OnFailureRollback && why != "" {
		add("onFailure", k.Name(a)+" cannot be rolled back: "+why, "leave it out")
	}
	toGo := 0
	for id, m := range p.Without(o.Exclude...).Members {
		u := kind.UnitOn(up, id, m)
		if (k.MovesCluster || up.Member(id) != nil) && o.Selects(id) && (u.Image != u.Target || !k.HasPackage) {
			toGo++
		}
	}
	switch {
	case o.HoldAfter == 0:
	case toGo == 0:
		add("holdAfter", "every member that takes part runs "+a.Version+" already", "leave it out")
	case o.HoldAfter >= toGo:
		remedy := "use --hold to wait at the end"
		if toGo > 1 {
			remedy = fmt.Sprintf("give less than %d, or ", toGo) + remedy
		}
		add("holdAfter", model.Counted(toGo, "member")+" to upgrade in total, so the pause would come after the last one", remedy)
	}
	return found
}

// startRefusal explains why an option in o.More has no effect on a run. why is "" if the option is absent or effective.
func startRefusal(p ledger.Picture, up *model.Upgrade, o model.Options, name string) (why, remedy string) {
	if o.More[name] == "" {
		return "", ""
	}
	if why, remedy := option.Named(name).Refusal(kind.Noun(up)); why != "" {
		return why, remedy
	}
	return kind.Of(up).Refuses(up.Archive, p.Members, name, o.More[name])
}
