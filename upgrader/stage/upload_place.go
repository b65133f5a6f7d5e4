package stage

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// This file decides whether there is a place for a package. Each package of services has its own, and all others share one.
// Packages cross the log one after another, so an upload may have to wait for that of another name.

const (
	// deletionLimit is how long an upload waits for an upgrade that is being deleted.
	deletionLimit = 10 * time.Second
	// completionLimit is how long it waits for an imminent completion.
	completionLimit = 10 * time.Second
	// placeLimit is how long it waits for the uploads of other names, and for a host that another run has taken out.
	placeLimit = 15 * time.Minute
)

// hasSeveralPlaces reports whether the place of a package depends on its name.
func hasSeveralPlaces(p ledger.Picture) bool {
	for _, m := range p.Members {
		if slices.ContainsFunc(m.Services, func(in model.Instance) bool { return !in.Registered }) {
			return true
		}
	}
	return false
}

// inTheWay returns the run that a package would replace or must wait for, or nil. A package may be staged beside a
// patch, a reboot or a restart that rests, or that has selected its hosts.
func inTheWay(p ledger.Picture, a model.Archive) *model.Upgrade {
	if p.Separate(a) {
		if own := p.KeepsServicesOff(time.Now()); own != nil {
			return own
		}
		return inPlaceOf(p.Namesakes(a))
	}
	for _, up := range p.Runs {
		if p.Separate(up.Archive) {
			continue
		}
		if !fsm.Keyed(p.Cluster.Level, up) || !up.Options.Beside() && (up.Status() != "working" || p.Active(up, time.Now())) {
			return up
		}
	}
	return nil
}

// inPlaceOf returns the first of the upgrades of one name that its next package cannot be staged beside, or nil.
func inPlaceOf(namesakes []*model.Upgrade) *model.Upgrade {
	for _, up := range namesakes {
		if !fsm.Over(up) && !service.Supersedable(up) {
			return up
		}
	}
	return nil
}

// obstacle returns why a package cannot be staged now, or nil, and for how long to wait until that has passed.
// a may be the zero value while there is only one place.
func obstacle(p ledger.Picture, a model.Archive) (wait time.Duration, err error) {
	up := inTheWay(p, a)
	switch s := p.Staging; {
	case up != nil && up.Stop:
		return deletionLimit, beingDeleted(up)
	case s != nil && fsm.Rivals(p.Cluster.Level, s.Archive, a):
		return 0, beingStaged(p)
	case up != nil && p.Separate(a) && !p.Separate(up.Archive) && !report.CompletesNext(p, up):
		return 0, report.RefuseBesideOwn(up)
	case up != nil && service.Replaceable(up, p.Members, p.ServiceData): // see replaceFailed
		up = nil
	case up != nil && up.Phase != model.PhaseFinished:
		return 0, unfinishedError(up)
	}
	namesakes := p.Namesakes(a)
	if i := slices.IndexFunc(namesakes, service.ContractsNext); i >= 0 && p.Separate(a) {
		return completionLimit, model.Problemf(model.Conflict, "a migration of %s is due: try again when it has begun; `%s` shows it",
			namesakes[i].Archive.Title(), kind.Command(namesakes[i], "progress"))
	}
	if up == nil {
		up = p.Release
	}
	switch {
	case up != nil && !up.Completed && report.CompletesNext(p, up):
		return completionLimit, report.RefuseUncompleted(p, up)
	case up != nil && !up.Completed && up.Phase == model.PhaseFinished:
		return 0, report.RefuseUncompleted(p, up) // staging would silently complete it
	case p.Staging != nil:
		return placeLimit, beingStaged(p)
	}
	return 0, nil
}

// awaitPlace returns once a package can be staged, or is staged already, which there reports.
func (r *Receiver) awaitPlace(ctx context.Context, a model.Archive) (there bool, err error) {
	var awaited time.Duration // the limit of the present wait
	var expired <-chan time.Time
	isFirst := false
	for {
		changed := r.Records.Changed()
		p, err := r.Admission.snapshot()
		if err != nil {
			return false, err
		}
		if there, err := r.attach(ctx, p, a.Digest); there || err != nil {
			return there, err
		}
		limit, refusal := obstacle(p, a)
		if limit == 0 {
			return false, refusal
		}
		if limit != awaited {
			awaited, expired = limit, time.After(limit)
		}
		var first chan<- struct{}
		if limit == placeLimit && !isFirst {
			first, changed = r.first, nil // or each change of the records would wake every waiting upload
		}
		select {
		case first <- struct{}{}:
			isFirst = true
			defer func() { <-r.first }()
		case <-changed:
		case <-expired:
			return false, refusal
		case <-ctx.Done():
			return false, refusal
		}
	}
}

// lookForPlace is awaitPlace for a package of which only the digest is known. It waits and refuses only as far as the name
// does not matter.
func (r *Receiver) lookForPlace(ctx context.Context, digest string) (there bool, err error) {
	p, err := r.Look()
	if err != nil {
		return false, err
	}
	if hasSeveralPlaces(p) {
		return r.attach(ctx, p, digest)
	}
	return r.awaitPlace(ctx, model.Archive{Digest: digest})
}

// attach reports whether a package is already staged. If it is being staged, attach waits for the result.
func (r *Receiver) attach(ctx context.Context, p ledger.Picture, digest string) (there bool, err error) {
	if s := p.Staging; s != nil && s.Archive.Digest == digest {
		return true, r.await(ctx, s.ID)
	}
	return isStaged(p, digest), nil
}

// isStaged reports whether a package needs no upload. It does if it is about to be deleted, or if some hosts have missed it.
func isStaged(p ledger.Picture, digest string) bool {
	up := p.WithDigest(digest)
	if up == nil || up.Stop || service.MissesHosts(up, p.Members) {
		return false
	}
	return p.Separate(up.Archive) || up == inTheWay(p, up.Archive)
}

func beingDeleted(up *model.Upgrade) error {
	return model.Problemf(model.Conflict, "%s is being deleted, and its package too, as soon as the current step has ended: "+
		"stage again when `%s` shows no upgrade any more", kind.Of(up).Name(up.Archive), kind.Command(up, "status"))
}

func beingStaged(p ledger.Picture) error {
	s := p.Staging
	return model.Problemf(model.Conflict, "another package (%s, sha256:%s) is being staged by %s through %s since %s: wait for it, "+
		"or unstage it with `%s`; if that member has stopped or restarted, its staging is dropped after a minute",
		s.Archive.Title(), s.Archive.Digest, s.Uploader, p.Members[s.Receiver].Name, s.Started,
		kind.PackageCommand(target.Long(s.Archive), "unstage"))
}

// unfinishedError refuses a new package while another upgrade is unfinished.
func unfinishedError(up *model.Upgrade) error {
	name := target.Long(up.Archive)
	unstage := "unstage it first with `" + kind.PackageCommand(name, "unstage") + "` (DELETE /api/v3/system/upgrade/stage)"
	switch up.Status() {
	case "working":
		advice := "wait for its end, `" + kind.PackageCommand(name, "status") + " --follow` shows it"
		if !kind.Of(up).TakesHost {
			advice += "; if you unstage it now, members may stay on two versions"
		}
		return model.Problemf(model.Conflict, "%s is in progress: %s", kind.Of(up).Name(up.Archive), advice)
	case "failed":
		if up.Back == model.BackDone {
			return model.Problemf(model.Conflict, "%s was rolled back: %s", kind.Of(up).Name(up.Archive), unstage)
		}
		return model.Problemf(model.Conflict, "%s has failed: %s", kind.Of(up).Name(up.Archive), unstage)
	}
	return model.Problemf(model.Conflict, "%s is staged already: %s", up.Archive.Title(), unstage)
}
