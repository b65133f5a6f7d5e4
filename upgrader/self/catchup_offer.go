package self

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self/binary"
	"github.com/theseusd/theseus/upgrader/stage"
)

// The paths that a member serves for a lagging peer. The peer can fetch the running release with its
// signature, fetch the binary, and have the turn claimed on its behalf if it cannot write to the log.

const (
	pathRelease = "/upgrade/release"
	pathBinary  = "/upgrade/binary"
	pathLate    = "/upgrade/late"
)

// proofFile is the file in the data directory that holds the running release's signed manifest and sums.
const proofFile = "release.json"

// Offer is the release that a member runs.
type Offer struct {
	Upgrade  string        `json:"upgrade"`
	Version  string        `json:"version"`
	Platform string        `json:"platform"`
	Image    string        `json:"image"`
	Deadline time.Duration `json:"deadline"` // time limit of a member's turn
	Proof    staging.Proof `json:"proof"`
}

// Releases exchanges releases between members.
type Releases struct {
	*node.Node
	Own  *binary.Own
	Keys *stage.Keys

	proofSaved bool // proofFile matches the running image
}

// listen registers the handlers for calls from other members.
func (r *Releases) listen() {
	r.Cluster.Handle(pathRelease, r.handleRelease)
	r.Cluster.HandleStream(pathBinary, r.handleBinary)
	r.Cluster.Handle(pathLate, r.handleLateClaim)
}

// KeepRunning saves the running release's signature while its package is still here. Unstaging deletes the
// package, but the binary stays in use.
func (r *Releases) KeepRunning(ctx context.Context, p ledger.Picture) error {
	up := p.Own()
	if r.proofSaved || up == nil || up.Archive.Images[r.Self.Platform] != r.Self.Image {
		return nil
	}
	kept, err := r.savedOffer()
	if err != nil || kept.Image == r.Self.Image {
		r.proofSaved = err == nil
		return err
	}
	pkg, err := r.OpenPackage(ctx, up.Archive)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil // this member was upgraded without the package
	}
	if err != nil {
		return err
	}
	proof, err := pkg.Proof()
	if err != nil {
		return err
	}
	return r.Keep(Offer{Version: up.Archive.Version, Platform: r.Self.Platform, Image: r.Self.Image, Proof: proof})
}

// Keep saves the signature of the release that is running or about to run.
func (r *Releases) Keep(o Offer) error {
	raw, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return durable.WriteBytes(filepath.Join(r.DataDir, proofFile), 0o644, raw)
}

// savedOffer reads proofFile. It returns the zero Offer if there is none.
func (r *Releases) savedOffer() (o Offer, err error) {
	raw, err := os.ReadFile(filepath.Join(r.DataDir, proofFile))
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &o)
	}
	if err != nil {
		return o, fmt.Errorf("read the signature of the running release: %w", err)
	}
	return o, nil
}

// handleRelease offers the running release if the cluster has finished upgrading to it.
func (r *Releases) handleRelease(context.Context, json.RawMessage) (any, error) {
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	o, err := r.savedOffer()
	if err != nil {
		return nil, err
	}
	up := p.OwnOrRelease()
	if up == nil || up.Phase != model.PhaseFinished || up.Archive.Images[r.Self.Platform] != r.Self.Image || o.Image != r.Self.Image {
		return nil, model.Problemf(model.NotFound, "%s runs no release that it can offer now", r.Self.Name)
	}
	o.Upgrade, o.Deadline = up.ID, up.Options.Deadline
	return o, nil
}

// handleBinary sends the running binary, even if its file has been replaced.
func (r *Releases) handleBinary(context.Context, json.RawMessage) (io.ReadCloser, int64, error) {
	f, err := os.Open("/proc/self/exe")
	if err != nil {
		return nil, 0, fmt.Errorf("open the running executable: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// lateClaim asks a peer to claim the turn for a member that cannot write to the log.
type lateClaim struct {
	Upgrade string `json:"upgrade"`
	Member  string `json:"member"`
	Boot    string `json:"boot"`
}

// lateTurn is the response to a lateClaim.
type lateTurn struct {
	Attempt int `json:"attempt"`
}

func attemptsExhausted(p *model.Progress) bool {
	return p != nil && p.Attempt-p.Before >= rollout.Attempts
}

// handleLateClaim claims the turn for a member whose store has stopped and that is thus already out of
// service. It is idempotent.
func (r *Releases) handleLateClaim(ctx context.Context, in json.RawMessage) (any, error) {
	var c lateClaim
	if err := json.Unmarshal(in, &c); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the turn claim: %v", err)
	}
	p, err := r.Look()
	if err != nil {
		return nil, err
	}
	name := p.Members[c.Member].Name
	if up := p.OwnOrRelease(); up != nil && up.ID == c.Upgrade && attemptsExhausted(up.Member(c.Member)) {
		return nil, model.Problemf(model.Conflict, "%s could not be upgraded in %d attempts: replace its binary by hand", name, rollout.Attempts)
	}
	// If the run of a service hides the release, make that current again. A conflict is reported below.
	if up := p.Default(); !kind.Of(up).MovesCluster && up.Completed && up.Turn == nil {
		if err := ledger.IgnoreConflict(r.Propose(ctx, fsm.OpUpgradeRecall, fsm.UpgradeMember{ID: c.Upgrade, Member: c.Member})); err != nil {
			return nil, err
		}
	}
	err = r.Propose(ctx, fsm.OpUpgradeLate, fsm.UpgradeLate{ID: c.Upgrade, Member: c.Member, Boot: c.Boot,
		Note: fmt.Sprintf("%s: stopped at data that its version cannot read; its turn is claimed through %s", name, r.Self.Name)})
	if errors.Is(err, fsm.ErrConflict) {
		return nil, model.Problemf(model.Conflict, "%s cannot be upgraded now: another member is being upgraded, or a newer upgrade is in progress and must be completed or unstaged first", name)
	}
	if err != nil {
		return nil, err
	}
	if p, err = r.Look(); err != nil {
		return nil, err
	}
	if up := p.OwnOrRelease(); up != nil && up.Turn != nil && up.Turn.Member == c.Member && up.Turn.Boot == c.Boot {
		return lateTurn{Attempt: up.Turn.Attempt}, nil
	}
	return nil, model.Problemf(model.Conflict, "the turn of %s is over", name)
}
