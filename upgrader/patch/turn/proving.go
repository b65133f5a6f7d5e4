package turn

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// ProofKeeper keeps the record of this host.
type ProofKeeper struct {
	*local.Config
	baselines *Keeper
	inventory *Inventory
	busy      chan struct{} // holds a value while the record is being changed
	hasDown   atomic.Bool   // the record names a unit that is down, or a loss
}

// NewProofKeeper returns a ProofKeeper that answers other members. Call Run too.
func NewProofKeeper(c *local.Config, baselines *Keeper, packages *Inventory) *ProofKeeper {
	k := &ProofKeeper{Config: c, baselines: baselines, inventory: packages, busy: make(chan struct{}, 1)}
	node.Handle(c.Cluster, PathLook, k.answerLook)
	node.Handle(c.Cluster, PathReview, k.Review)
	return k
}

const (
	// PathLook asks a member to call Look.
	PathLook = "/host/proof"
	// PathReview asks a member to call Review.
	PathReview = "/host/review"
	// LookLimit is how long a host may take to list its packages and to write its record.
	LookLimit = 2 * time.Minute
)

// Run keeps the record current until ctx ends.
func (k *ProofKeeper) Run(ctx context.Context) error {
	var status *model.HostStatus
	var stamp, tried string
	var failure error // of the last look; it is repeated after the inventory's next one
	return jobs.Poll(ctx, agent.RestPolls*k.Poll, k.Log, "record the versions that this host runs", func(ctx context.Context) error {
		latest := k.inventory.HostStatus()
		if latest == nil || len(latest.Installed) == 0 {
			return nil
		}
		p, err := k.Node.Look()
		if err != nil || k.inTurn(p) {
			return err
		}
		key, bakes := runsKey(p, k.Self.ID)
		observed := latest != status
		status = latest
		if observed && (failure != nil || k.hasDown.Load()) {
			tried = ""
		}
		before := stamp
		if (observed || bakes) && k.PackageStamp != nil {
			stamp = k.PackageStamp()
		}
		key += "/" + stamp
		if stillChanging := bakes && stamp != before; key != tried && !stillChanging {
			tried = key
			failure = k.Look(ctx)
		}
		if failure != nil {
			return failure
		}
		return k.baselines.SaveWithRoot(ctx)
	})
}

func (k *ProofKeeper) inTurn(p ledger.Picture) bool {
	return slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool { return fsm.ChangesHost(up, k.Self.ID) })
}

// draft is the record during a change, with the facts from just before it.
type draft struct {
	fsm.HostProof
	ledger.Picture
	clocks   patch.Clocks
	withheld []model.Withheld
	isFirst  bool
	received []model.PackageChange // see patch.Sight
}

func (k *ProofKeeper) readDraft(f ProofFacts) (d draft, err error) {
	d = draft{Picture: f.Picture, withheld: f.Withheld, isFirst: f.isFirst(k.Self.ID)}
	d.Member = k.Self.ID
	if d.Host, err = f.Host(d.Member); err != nil {
		return d, err
	}
	d.clocks, err = f.clocks(d.Member, d.Host)
	return d, err
}

// change writes the record if edit has changed it.
func (k *ProofKeeper) change(ctx context.Context, edit func(context.Context, *draft) error) error {
	ctx, cancel := context.WithTimeout(ctx, LookLimit)
	defer cancel()
	select {
	case k.busy <- struct{}{}:
		defer func() { <-k.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := k.Cluster.ReadIndex(ctx); err != nil {
		return err
	}
	d, err := ReadProofFacts(k.Records, time.Now(), k.readDraft)
	if err != nil {
		return err
	}
	old, _ := json.Marshal(d.Host) // it has just been decoded
	if err := edit(ctx, &d); err != nil {
		return fmt.Errorf("list the packages of %s: %w", k.Self.Name, err)
	}
	k.hasDown.Store(d.Host.Down != "")
	if edited, _ := json.Marshal(d.Host); bytes.Equal(old, edited) {
		return nil
	}
	return k.Propose(ctx, fsm.OpHostProof, d.HostProof)
}

// Look brings the record up to date, unless the host is in its turn.
func (k *ProofKeeper) Look(ctx context.Context) error {
	return k.change(ctx, func(ctx context.Context, d *draft) error {
		if k.inTurn(d.Picture) {
			return nil
		}
		return k.observe(ctx, d)
	})
}

// answerLook gives each error a type, so that the caller can tell it from silence.
func (k *ProofKeeper) answerLook(ctx context.Context, none struct{}) (struct{}, error) {
	if err := k.Look(ctx); err != nil {
		return none, model.Problemf(model.Unavailable, "%w", err)
	}
	return none, nil
}

// LookIfFirst brings the record of a first host up to date. A run calls it before it changes the host, and when the turn has passed.
func (k *ProofKeeper) LookIfFirst(ctx context.Context, run string, received ...model.PackageChange) error {
	changesToo := func(up *model.Upgrade) bool { return up.ID != run && fsm.ChangesHost(up, k.Self.ID) }
	return k.change(ctx, func(ctx context.Context, d *draft) error {
		if !d.isFirst || slices.ContainsFunc(d.Runs, changesToo) {
			return nil
		}
		d.received = received
		return k.observe(ctx, d)
	})
}

// BeforeUndo records that the host goes back from some versions.
func (k *ProofKeeper) BeforeUndo(ctx context.Context, changes []model.PackageChange) error {
	return k.change(ctx, func(_ context.Context, d *draft) error {
		d.Host.Move(changes)
		return nil
	})
}

// BeforeInstall records that a turn uses up the downloads of a run.
func (k *ProofKeeper) BeforeInstall(ctx context.Context, run string) error {
	return k.change(ctx, func(_ context.Context, d *draft) error {
		d.Host.Spend(run)
		return nil
	})
}
