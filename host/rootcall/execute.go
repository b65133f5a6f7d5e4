package rootcall

import (
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/attempt"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/instance"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// Opener returns the package of a request. It may use the directory scratch.
type Opener func(scratch string) (*staging.Package, error)

// Execute carries out a request in this process. An operation that changes the whole host first checks that root has enabled it.
func Execute(ctx context.Context, local records.Local, q Request, open Opener) (a Response, err error) {
	a.Level = HelperLevel
	whole := hostpatch.Local{Local: local}
	whole.RelieveDisk()
	for _, name := range q.Services {
		// The request may need the space. A backup that stays is tried again by the next one, and listed as partial.
		_ = deploy.SweepBackups(ctx, local.Service(name))
	}
	offer := deploy.Offer{Proof: q.Proof, Lists: q.Lists, Services: q.Services, Open: open}
	switch q.Operation {
	case OpStatus:
		a.Status, err = whole.Status(ctx)
	case OpRefresh:
		a.Learnt, err = whole.Refresh(ctx)
	case OpCheck:
		a.Findings, err = whole.Check(ctx, q.Order)
	case OpFreeze:
		a.Frozen, err = whole.Freeze(ctx, q.Run, q.Keep, q.Order)
	case OpFreezeDebs:
		a.Frozen, err = whole.FreezeOffer(ctx, q.Run, q.Keep, offer, q.Size)
	case OpHostKeys:
		err = whole.FollowHostKeys(ctx, q.Lists)
	case OpWithhold:
		err = whole.Withhold(ctx, q.Run, q.Withheld)
	case OpReview:
		a.Review, err = whole.Review(ctx, q.Run)
	case OpKeepNote:
		err = whole.KeepNote(q.Note)
	case OpNote:
		a.Note, err = whole.Note()
	case OpKeepAs:
		err = whole.KeepAs(ctx, q.Run, q.Lineage)
	case OpLinks:
		a.Links, err = whole.Links(ctx, q.Run, q.Packages)
	case OpFreezeRound:
		a.Frozen, err = whole.FreezeRound(ctx, q.Run, q.Keep, q.Round)
	case OpNeeds:
		a.Needs, err = whole.Needs(ctx, q.Run)
	case OpPatch:
		a.Progress, err = whole.Patch(ctx, q.Run)
	case OpShield:
		err = whole.Shield(ctx, q.Run, q.Shielded)
	case OpRestartPostponed:
		a.Result, err = whole.RestartPostponed(ctx, q.Run)
	case OpCondition:
		a.Condition, err = whole.Condition(ctx)
	case OpOwnTest:
		a.OwnTest, err = whole.OwnTest(ctx)
	case OpRestartOthers:
		a.Result, err = whole.RestartOthers(ctx)
	case OpReboot:
		a.Result, err = whole.Reboot(ctx, q.Boot)
	case OpTrial:
		a.Result, err = whole.Trial(ctx, q.Step)
	case OpKeys:
		err = deploy.FollowKeys(ctx, local, q.Services[0], q.Lists)
	case OpInstall:
		err = deploy.InstallOffer(ctx, local, offer)
	case OpDrift:
		a.Drift, err = deploy.Drift(ctx, local, q.Services[0])
	case OpProbe:
		a.Probe, err = instance.Probe(ctx, local, q.Services[0])
	case OpClients:
		a.Clients, err = instance.TryClients(ctx, local, q.Services[0], q.Checks)
	case OpInspect:
		a.Inspection, err = deploy.Inspect(ctx, local, q.Services[0], q.Image)
	case OpLog:
		a.Excerpt, err = instance.Log(ctx, local, q.Services[0])
	case OpRun:
		if q.Command == manifest.Backup {
			a.Result, err = deploy.MakeBackup(ctx, local, q.Services[0], q.Image, model.BackupForUpgrade)
		} else {
			a.Result, err = instance.Run(ctx, local, q.Services[0], q.Image, q.Command)
		}
	case OpAttempt:
		a.Attempt, err = attempt.Advance(ctx, local, q.Services[0], q.Image, q.Attempt)
	case OpOutage:
		switch q.Outage.Step {
		case host.StepCheck:
			a.Result, err = attempt.Check(ctx, local, q.Services[0], q.Image, q.Outage.Migration)
		case host.StepBackUp:
			a.Result, err = deploy.MakeBackup(ctx, local, q.Services[0], q.Image, q.Outage.Reason)
		default:
			a.Result, err = deploy.OutageStep(ctx, local, q.Services[0], q.Image, q.Outage)
		}
	case OpSwitch:
		a.Result, err = deploy.Switch(ctx, local, q.Services[0], q.Image)
	case OpReturn:
		a.Result, err = deploy.Return(ctx, local, q.Services[0], q.Image)
	case OpResume:
		a.Result, err = deploy.Resume(ctx, local, q.Services[0])
	case OpPrune:
		err = deploy.Prune(ctx, local, q.Services[0], q.Keep)
	case OpDeleteBackups:
		err = deploy.DeleteBackup(ctx, local.Service(q.Services[0]), q.Backups)
	case OpStop:
		a.Result, err = deploy.Stop(ctx, local, q.Services[0])
	case OpStart:
		a.Result, err = deploy.Start(ctx, local, q.Services[0])
	case OpHold:
		err = deploy.Hold(ctx, local, q.Services[0])
	case OpHandOver:
		to := host.Successors{Addresses: q.Successors, Done: q.Done, MayStrand: q.MayStrand}
		a.Result, err = instance.HandOver(ctx, local, q.Services[0], q.Image, to)
	default:
		err = host.Refused("the root helper has no operation %.64q: install the deb or rpm of the cluster's version", q.Operation)
	}
	return a, err
}
