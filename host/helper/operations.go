package helper

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/staging"
)

// answer executes a request, and logs it unless it is read-only.
func (s Server) answer(ctx context.Context, q rootcall.Request, c *call) rootcall.Response {
	a, err := s.execute(ctx, q, c)
	if err != nil {
		a = failed(err)
	}
	readOnly := []rootcall.Operation{rootcall.OpProbe, rootcall.OpDrift, rootcall.OpInspect, rootcall.OpLog, rootcall.OpStatus,
		rootcall.OpCheck, rootcall.OpNeeds, rootcall.OpCondition, rootcall.OpLinks, rootcall.OpClients, rootcall.OpIdentify,
		rootcall.OpNote, rootcall.OpOwnTest}
	uneventful := q.Operation == rootcall.OpPatch && !a.Progress.Done || q.Operation == rootcall.OpRefresh && !a.Learnt
	if q.Operation == rootcall.OpAttempt {
		uneventful = !q.Attempt.Start && !a.Attempt.Gone
	}
	if !slices.Contains(readOnly, q.Operation) && (!uneventful || err != nil) {
		s.Log.Info("call", "operation", q.Operation, "services", q.Services, "image", q.Image, "command", q.Command, "failure", a.Result.Failure, "error", a.Error)
	}
	return a
}

func (s Server) execute(ctx context.Context, q rootcall.Request, c *call) (a rootcall.Response, err error) {
	local := records.OpenLocal(host.Config{Root: s.Root, Member: q.Member, Daemon: c.caller}) // no Trust: only pinned keys count
	for _, name := range q.Services {
		if err := local.CheckPrivileged(name); err != nil {
			return a, err
		}
	}
	// Of these operations only OpResume runs commands, and it takes the member's name from the record of the interrupted switch.
	unpinned := []rootcall.Operation{rootcall.OpInstall, rootcall.OpKeys, rootcall.OpDrift, rootcall.OpPrune, rootcall.OpResume,
		rootcall.OpDeleteBackups}
	if !q.Operation.OfHost() && !slices.Contains(unpinned, q.Operation) {
		if local, err = local.AsPinnedMember(q.Services[0], q.Image); err != nil {
			return a, err
		}
	}
	open, done := c.receiver(ctx, q)
	defer done()
	switch q.Operation {
	case rootcall.OpIdentify:
		return rootcall.Response{Identity: s.Self}, nil
	case rootcall.OpUpgradeSelf:
		return a, s.upgradeSelf(ctx, deploy.Offer{Proof: q.Proof, Lists: q.Lists, Open: open})
	}
	return rootcall.Execute(ctx, local, q, open)
}

func (s Server) upgradeSelf(ctx context.Context, o deploy.Offer) error {
	if s.Root != "" {
		return host.Refused("a root helper with a service-root does not replace itself")
	}
	return hostself.Helper{Units: s.Self.Units}.Begin(ctx, o)
}

// receiver returns the function that opens the package of a request. The caller is asked for its bytes only once the
// signature is verified, and they go to a copy that the caller cannot change. done closes that copy.
func (c *call) receiver(ctx context.Context, q rootcall.Request) (open rootcall.Opener, done func()) {
	var own *os.File
	return func(scratch string) (*staging.Package, error) {
		err := disk.CheckRoom(scratch, q.Size)
		if err != nil {
			return nil, err
		}
		if own, err = os.CreateTemp(scratch, "package"); err != nil {
			return nil, err
		}
		if err := os.Remove(own.Name()); err != nil { // unlink the copy at once, so that not even a crash leaves it behind
			return nil, err
		}
		if err := c.respond(rootcall.Response{Send: true}); err != nil {
			return nil, err
		}
		if _, err := io.CopyN(own, c, q.Size); err != nil {
			return nil, fmt.Errorf("receive the package: %w", err)
		}
		p, _, err := deploy.OpenPackage(ctx, own, q.Size)
		return p, err
	}, func() { own.Close() }
}
