package outage

import (
	"slices"
	"time"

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
	model.OutageCopying:   model.OutageUndoing,
	model.OutageUndoing:   model.OutageReturning,
	model.OutageReturning: model.OutageReturned,
}

// Next returns the stage that follows a successful one. A stage is repeated if the host with its backup was removed.
func Next(up *model.Upgrade, members map[string]model.Member) model.OutageStage {
	o := up.Outage
	switch {
	case !o.Observed:
	case o.Stage == model.OutageRecalling && Undoes(o):
		return model.OutageCopying
	case o.Stage == model.OutageBackingUp && slices.ContainsFunc(present(o.Instances, members), lacksBackup(up, members)):
		return o.Stage
	case o.Stage == model.OutageCopying && slices.ContainsFunc(present(o.Instances, members), lacksCopy(up, members)):
		return o.Stage
	}
	return following[o.Stage]
}

// WayBack returns the first stage on the way back. Until a migration has begun or a new instance has started, the old
// instances only have to start again.
func WayBack(o *model.Outage) model.OutageStage {
	early := []model.OutageStage{model.OutageHolding, model.OutageStopping, model.OutageBackingUp, model.OutageMigrating,
		model.OutageReturning}
	if !o.Converted() && slices.Contains(early, o.Stage) {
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

// AwaitsRemoved reports whether an instance has gone with its host before the report on the present stage.
func AwaitsRemoved(o *model.Outage, members map[string]model.Member) bool {
	return slices.ContainsFunc(o.Instances, func(in model.OutageInstance) bool {
		return in.Pending && members[in.Member].Instance(in.Service) == nil
	})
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

// MayEnter reports whether the records allow a stage. attempting is set while an attempt may work on the data.
func MayEnter(up *model.Upgrade, members map[string]model.Member, to model.OutageStage, attempting bool) bool {
	o := up.Outage
	turnsBack := to == WayBack(o) && !(o.Active() && o.Stage.Back())
	switch {
	case up.Turn != nil:
		return false
	case turnsBack:
		return MayGoBack(up, members)
	case to != Next(up, members) || o.Halted:
		return false
	case len(Pending(o, members))+len(Failed(o)) > 0:
		return false
	case to == model.OutageCopying:
		return MayGoBack(up, members) // the hosts may have reported a start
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
	o.Served = MayHaveServed(o, members) || to == model.OutageStarting
	if to == model.OutageHolding {
		o.Fresh = timetext.Stored(at).Sub(timetext.Stored(o.Since)) < freshFor
	}
	o.Stage, o.Since, o.Halted = to, at, false
	o.Step++
	o.Instances = present(o.Instances, members)
	if o.Observed {
		prepareStage(up, members)
	}
	chosen := map[[2]string]bool{} // by service and cluster
	once := func(in *model.OutageInstance) bool {
		key := [2]string{in.Service, in.Cluster}
		first := !chosen[key]
		chosen[key] = true
		return first
	}
	needsBackup, needsCopy := lacksBackup(up, members), lacksCopy(up, members)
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
			in.Pending = needsBackup(*in) && once(in)
		case model.OutageCopying:
			in.Pending = needsCopy(*in) && once(in)
		case model.OutageTrying:
			in.Pending = startsFirst(up.Archive, in.Service) && once(in)
			in.Stopped = in.Stopped && !in.Pending
		case model.OutageRecalling:
			looksAgain := o.Observed && Undoes(o) // a stopped instance may have been started by hand
			in.Pending = !in.Stopped || looksAgain
			in.Held, in.Copied = true, false
		case model.OutageStarting, model.OutageReturning:
			in.Pending, in.Stopped = true, false
		}
	}
	switch {
	case to == model.OutageTrying:
		beginAtStart(up)
	case to == model.OutageReturning && o.Observed && o.Restored:
		// The operator may be wrong about the data, so the undo stays possible until the old version is healthy.
		o.Served = true
	case to == model.OutageReturning, to == model.OutageReturned && o.Observed:
		o.Begun, o.Served = nil, false
		o.Started, o.Unknown = "", false
	}
}

// prepareStage brings the list of instances up to date for the stage that has just begun.
func prepareStage(up *model.Upgrade, members map[string]model.Member) {
	switch o := up.Outage; o.Stage {
	case model.OutageMigrating:
		o.Outdated = false
	case model.OutageRecalling:
		addLatecomers(up, members)
	case model.OutageReturning:
		strand(up, members)
	}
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
	o.Served = o.Served || tries(o)
	o.Halted, o.Restored = true, false
	o.Ignore = nil
	if o.Stage == model.OutageStarting || o.Stage == model.OutageReturning {
		return
	}
	for i := range o.Instances {
		o.Instances[i].Pending = false
	}
}
