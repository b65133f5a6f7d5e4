package helper

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/service/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// answer executes a request, and logs it unless it is read-only.
func (s Server) answer(ctx context.Context, q host.Request, c *call) host.Response {
	a, err := s.execute(ctx, q, c)
	if err != nil {
		a = failed(err)
	}
	if !slices.Contains([]host.Operation{host.OpProbe, host.OpDrift, host.OpInspect, host.OpLog, host.OpStatus, host.OpCheck, host.OpNeeds, host.OpCondition}, q.Operation) && (q.Operation != host.OpPatch || a.Progress.Done || err != nil) {
		s.Log.Info("call", "operation", q.Operation, "services", q.Services, "image", q.Image, "command", q.Command, "failure", a.Result.Failure, "error", a.Error)
	}
	return a
}

func (s Server) execute(ctx context.Context, q host.Request, c *call) (a host.Response, err error) {
	if q.Operation.OfHost() {
		return c.onHost(ctx, host.OpenLocal(host.Config{Root: s.Root, Daemon: c.caller}), q)
	}
	local := host.OpenLocal(host.Config{Root: s.Root, Member: q.Member}) // no Trust: only pinned keys count
	for _, name := range q.Services {
		if err := local.CheckPrivileged(name); err != nil {
			return a, err
		}
	}
	name := q.Services[0]
	// The operations in this list need no pinned member name. Only OpResume runs commands, and it takes the name
	// from the record of the interrupted switch.
	if !slices.Contains([]host.Operation{host.OpInstall, host.OpKeys, host.OpDrift, host.OpPrune, host.OpResume}, q.Operation) {
		if local, err = local.AsPinnedMember(name, q.Image); err != nil {
			return a, err
		}
	}
	switch q.Operation {
	case host.OpKeys:
		err = local.FollowKeys(ctx, name, q.Lists)
	case host.OpInstall:
		offer, done := c.offer(ctx, q)
		defer done()
		err = local.InstallOffer(ctx, offer)
	case host.OpDrift:
		a.Drift, err = local.Drift(ctx, name)
	case host.OpProbe:
		a.Probe, err = local.Probe(ctx, name)
	case host.OpInspect:
		a.Inspection, err = local.Inspect(ctx, name, q.Image)
	case host.OpLog:
		a.Log, err = local.Log(ctx, name)
	case host.OpRun:
		a.Result, err = local.Run(ctx, name, q.Image, q.Command)
	case host.OpSwitch:
		a.Result, err = local.Switch(ctx, name, q.Image)
	case host.OpResume:
		a.Result, err = local.Resume(ctx, name)
	case host.OpPrune:
		err = local.Prune(ctx, name, q.Keep)
	case host.OpStop:
		a.Result, err = local.Stop(ctx, name)
	case host.OpStart:
		a.Result, err = local.Start(ctx, name)
	case host.OpHold:
		err = local.Hold(ctx, name)
	case host.OpHandOver:
		a.Result, err = local.HandOver(ctx, name, q.Image, q.Successors, q.Done)
	default:
		err = model.Problemf(model.Refused, "the root helper has no operation %.64q: install the deb or rpm of the cluster's version", q.Operation)
	}
	return a, err
}

// onHost executes an operation that concerns the whole host. An operation that changes the host first checks that
// root has enabled the host.
func (c *call) onHost(ctx context.Context, local host.Local, q host.Request) (a host.Response, err error) {
	switch q.Operation {
	case host.OpStatus:
		a.Status, err = local.Status(ctx)
	case host.OpCheck:
		a.Findings, err = local.Check(ctx, q.Order)
	case host.OpFreeze:
		a.Frozen, err = local.Freeze(ctx, q.Run, q.Order)
	case host.OpFreezeDebs:
		offer, done := c.offer(ctx, q)
		defer done()
		a.Frozen, err = local.FreezeOffer(ctx, q.Run, offer, q.Size)
	case host.OpHostKeys:
		err = local.FollowHostKeys(ctx, q.Lists)
	case host.OpNeeds:
		a.Needs, err = local.Needs(ctx, q.Run)
	case host.OpPatch:
		a.Progress, err = local.Patch(ctx, q.Run)
	case host.OpCondition:
		a.Condition, err = local.Condition(ctx)
	case host.OpRestartOthers:
		a.Result, err = local.RestartOthers(ctx)
	case host.OpReboot:
		a.Result, err = local.Reboot(ctx, q.Boot)
	}
	return a, err
}

// offer returns the package of a request. The caller is asked for its bytes only once the signature is verified,
// and they go to a copy that the caller cannot change. done closes that copy.
func (c *call) offer(ctx context.Context, q host.Request) (o host.Offer, done func()) {
	var own *os.File
	return host.Offer{Proof: q.Proof, Lists: q.Lists, Services: q.Services, Open: func(scratch string) (*staging.Package, error) {
		err := host.CheckRoom(scratch, q.Size)
		if err != nil {
			return nil, err
		}
		if own, err = os.CreateTemp(scratch, "package"); err != nil {
			return nil, err
		}
		if err := os.Remove(own.Name()); err != nil { // unlink the copy at once, so that not even a crash leaves it behind
			return nil, err
		}
		if err := c.respond(host.Response{Send: true}); err != nil {
			return nil, err
		}
		if _, err := io.CopyN(own, c, q.Size); err != nil {
			return nil, fmt.Errorf("receive the package: %w", err)
		}
		p, _, err := host.OpenPackage(ctx, own, q.Size)
		return p, err
	}}, func() { own.Close() }
}
