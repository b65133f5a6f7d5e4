package start

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
)

// differingOptions returns the names of the options that differ between a and b. The start time is not
// recorded, so it is not compared.
func differingOptions(a, b model.Options) []string {
	same := map[string]bool{
		"deadline":  a.Deadline == b.Deadline,
		"probation": a.Probation == b.Probation,
		"window":    a.Window == b.Window,
		"exclude":   slices.Equal(slices.Sorted(slices.Values(a.Exclude)), slices.Sorted(slices.Values(b.Exclude))),
		"hold":      a.Hold == b.Hold,
		"holdAfter": a.HoldAfter == b.HoldAfter,
		"onFailure": a.OnFailure == b.OnFailure,
		"ignore":    slices.Equal(slices.Sorted(slices.Values(a.Ignore)), slices.Sorted(slices.Values(b.Ignore))),
		"await":     a.Await == b.Await,
		"force":     a.Force == b.Force,
		"backup":    a.Backup == b.Backup,
		"mode":      a.Mode == b.Mode,
		"throttle":  a.Throttle == b.Throttle,
		"soak":      a.Soak == b.Soak,
		"stall":     a.Stall == b.Stall,
	}
	for _, more := range []map[string]string{a.More, b.More} {
		for name := range more {
			same[name] = a.More[name] == b.More[name]
		}
	}
	maps.DeleteFunc(same, func(_ string, same bool) bool { return same })
	return slices.Sorted(maps.Keys(same))
}

// Ineffective returns findings for options that can have no effect on this upgrade, so that they are not
// silently ignored.
func Ineffective(p ledger.Picture, o model.Options) (found []model.Finding) {
	add := func(option, why, remedy string) {
		found = append(found, preflight.Hard(preflight.Options, "run option "+option+" has no effect: "+why, remedy))
	}
	up, k := pass.Shown(p.Upgrade), kind.Of(p.Upgrade)
	if _, given := o.More[model.OptionHealthWait]; given && k.MovesCluster {
		add(model.OptionHealthWait, "it is for services, and this is an upgrade of theseusd", "use --deadline")
	}
	if err := checkMaxUnavailable(p, o.More[model.OptionMaxUnavailable]); err != nil {
		add(model.OptionMaxUnavailable, err.Error(), "leave it out")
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
	moves := func(m model.Migration) bool { return m.Phase == model.Migrate }
	if o.Mode == model.ModeBackground && !slices.ContainsFunc(a.Migrations, moves) {
		add("mode", "no data is migrated by "+k.Name(a), "leave it out; --hold makes the completion wait for you")
	}
	if o.Stall > 0 && (o.Mode == model.ModeBackground || !slices.ContainsFunc(a.Migrations, moves)) {
		add("stall", "no migration of "+k.Name(a)+" blocks other writes", "leave it out")
	}
	if why := report.BoundText(p); o.OnFailure == model.OnFailureRollback && why != "" {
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

// checkMaxUnavailable returns an error if a value of the option maxUnavailable applies to no
// service. The option can only lower the limit of a manifest.
func checkMaxUnavailable(p ledger.Picture, value string) error {
	if value == "" {
		return nil
	}
	if kind.Of(p.Upgrade).TakesHost {
		return errors.New("it is for upgrades of services, and a patch or a reboot has --parallel")
	}
	err := errors.New("it is for services, and theseusd is upgraded one member at a time")
	for _, b := range p.Upgrade.Archive.Services {
		hosts := 0
		for _, m := range p.Members {
			if m.Instance(b.Name) != nil {
				hosts++
			}
		}
		allowed := manifest.Unavailable(b.MaxUnavailable, hosts)
		if manifest.Unavailable(value, hosts) <= allowed {
			return nil
		}
		err = fmt.Errorf("this option can only lower the manifest's limit, and the manifest of %s allows %d of %s to be down", b.Name, allowed, model.Counted(hosts, "host"))
	}
	return err
}
