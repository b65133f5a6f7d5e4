package outage

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// following maps each stage to the next one in its direction.
var following = map[model.OutageStage]model.OutageStage{
	model.OutagePlanned:   model.OutageHolding,
	model.OutageHolding:   model.OutageStopping,
	model.OutageStopping:  model.OutageBackingUp,
	model.OutageBackingUp: model.OutageMigrating,
	model.OutageMigrating: model.OutageTrying,
	model.OutageTrying:    model.OutageStarting,
	model.OutageStarting:  model.OutageUpgraded,

	model.OutageRecalling: model.OutageUndoing,
	model.OutageUndoing:   model.OutageReturning,
	model.OutageReturning: model.OutageReturned,
}

// Next returns the stage that follows a successful one.
func Next(o *model.Outage) model.OutageStage { return following[o.Stage] }

// WayBack returns the first stage on the way back. Until a migration has begun or a new instance has started, the old
// instances only have to start again.
func WayBack(o *model.Outage) model.OutageStage {
	early := []model.OutageStage{model.OutageHolding, model.OutageStopping, model.OutageBackingUp, model.OutageMigrating}
	if o.Stage == model.OutageReturning || !o.Converted() && slices.Contains(early, o.Stage) {
		return model.OutageReturning
	}
	return model.OutageRecalling
}

// Pending returns the instances whose reports the present stage awaits. A removed member has none.
func Pending(o *model.Outage, members map[string]model.Member) (all []model.OutageInstance) {
	for _, in := range present(o.Instances, members) {
		if in.Pending {
			all = append(all, in)
		}
	}
	return all
}

// Failed returns the instances that have failed in the present stage.
func Failed(o *model.Outage) (all []model.OutageInstance) {
	for _, in := range o.Instances {
		if in.Failure != "" {
			all = append(all, in)
		}
	}
	return all
}

// MayHaveServed reports whether a new instance may have taken writes. A first instance may, until its host reports.
func MayHaveServed(o *model.Outage) bool {
	return o.Served || o.Stage == model.OutageTrying && len(o.Awaited()) > 0
}

// MayGoBack reports whether an outage can take the way back: at an operator's request, or else if no write can be lost.
func MayGoBack(up *model.Upgrade, members map[string]model.Member) bool {
	o, asked := up.Outage, up.Rollback != ""
	switch {
	case up.NoReturn != nil:
		return false
	case !o.Converted(), asked && o.Restored:
		return true
	case o.CutOff, Irreversible(up, members) != "":
		return false
	}
	return asked || !MayHaveServed(o)
}

// MayEnter reports whether the records allow a stage. attempting is set while an attempt may work on the data.
func MayEnter(up *model.Upgrade, members map[string]model.Member, to model.OutageStage, attempting bool) bool {
	o := up.Outage
	turnsBack := to == WayBack(o) && !(o.Active() && o.Stage.Back())
	switch {
	case up.Turn != nil:
		return false
	case turnsBack:
		return MayGoBack(up, members)
	case to != Next(o) || o.Halted:
		return false
	case len(Pending(o, members))+len(Failed(o)) > 0:
		return false
	case to == model.OutageTrying:
		return up.Job == "" && !attempting
	case to == model.OutageReturning:
		return (!o.Converted() || o.Restored) && !attempting
	}
	return true
}

// freshFor is how long the answers of the checks count. A run may wait for days between them and its outage.
const freshFor = time.Minute

// Enter begins a stage, and gives the hosts their work in it.
func Enter(up *model.Upgrade, members map[string]model.Member, to model.OutageStage, at string) {
	o := up.Outage
	o.Served = MayHaveServed(o) || to == model.OutageStarting
	if to == model.OutageHolding {
		o.Fresh = timetext.Stored(at).Sub(timetext.Stored(o.Since)) < freshFor
	}
	o.Stage, o.Since, o.Halted = to, at, false
	o.Step++
	o.Instances = present(o.Instances, members)
	chosen := map[[2]string]bool{} // by service and cluster
	once := func(in *model.OutageInstance) bool {
		key := [2]string{in.Service, in.Cluster}
		first := !chosen[key]
		chosen[key] = true
		return first
	}
	for i := range o.Instances {
		in := &o.Instances[i]
		in.Pending, in.Failure = false, ""
		in.Spared = in.Spared && !to.Back()
		if in.Spared {
			continue
		}
		switch to {
		case model.OutageHolding, model.OutageStopping:
			in.Pending, in.Held = true, true
		case model.OutageBackingUp:
			in.Pending = needsBackup(up, *in) && once(in)
		case model.OutageTrying:
			in.Pending = startsFirst(up.Archive, in.Service) && once(in)
			in.Stopped = in.Stopped && !in.Pending
		case model.OutageRecalling:
			in.Pending, in.Held = !in.Stopped, true
		case model.OutageStarting, model.OutageReturning:
			in.Pending, in.Stopped = true, false
		}
	}
	switch to {
	case model.OutageTrying:
		beginAtStart(up)
	case model.OutageReturning:
		o.Begun, o.Served = nil, false
	}
}

// needsBackup reports whether the cluster of an instance gets a backup. Once a migration has begun, the first one is kept.
func needsBackup(up *model.Upgrade, in model.OutageInstance) bool {
	kept := slices.ContainsFunc(up.Outage.Begun, func(c model.Conversion) bool { return c.Cluster == in.Cluster })
	saved := slices.ContainsFunc(up.Outage.Instances, func(other model.OutageInstance) bool {
		return other.Service == in.Service && other.Cluster == in.Cluster && other.Backup != ""
	})
	if kept || up.Outage.Converted() && saved || !in.Converts || up.Options.Backup == model.BackupNone {
		return false
	}
	return slices.Contains(up.Archive.Build(in.Service).Commands, string(manifest.Backup))
}

// startsFirst reports whether an instance of a service starts alone: each service that converts its data at its start
// does, or else that of the first offline migration.
func startsFirst(a model.Archive, service string) bool {
	all := a.MigrationsOf(model.Offline)
	var converting []string
	for _, m := range all {
		if m.AtStart {
			converting = append(converting, m.Service)
		}
	}
	switch {
	case len(converting) > 0:
		return slices.Contains(converting, service)
	case len(all) > 0:
		return all[0].Service == service
	}
	return a.Services[0].Name == service
}

// beginAtStart records the migrations that the first instances run themselves.
func beginAtStart(up *model.Upgrade) {
	for _, c := range up.Outage.Due {
		if up.Archive.Migration(c.Name).AtStart {
			Begin(up.Outage, c)
		}
	}
}

// Begin records that a migration may change data from now on, unless that is on record already.
func Begin(o *model.Outage, c model.Conversion) {
	same := func(old model.Conversion) bool { return old.Name == c.Name && old.Cluster == c.Cluster }
	if !slices.ContainsFunc(o.Begun, same) {
		o.Begun = append(o.Begun, c)
	}
}

// Halt leaves an outage to an operator. A silent host still starts its instance when it returns, if the others have.
func Halt(o *model.Outage) {
	o.Served = MayHaveServed(o)
	o.Halted, o.Restored = true, false
	if o.Stage == model.OutageStarting || o.Stage == model.OutageReturning {
		return
	}
	for i := range o.Instances {
		o.Instances[i].Pending = false
	}
}
