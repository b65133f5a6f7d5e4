package catchup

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

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// What a member does for one that lags behind: it passes on the release that it
// runs, its own executable and the small part of the package that vouches for
// it, and has the turn claimed for who cannot write any more.

const (
	pathRelease = "/upgrade/release"
	pathBinary  = "/upgrade/binary"
	pathLate    = "/upgrade/late"
)

// proofFile keeps, in the data directory, what vouches for the image that runs.
const proofFile = "release.json"

// Offer is the release that a member runs.
type Offer struct {
	Upgrade  string        `json:"upgrade"`
	Version  string        `json:"version"`
	Platform string        `json:"platform"`
	Image    string        `json:"image"`
	Deadline time.Duration `json:"deadline"` // for a member's turn
	Proof    staging.Proof `json:"proof"`
}

// Peers are the members, over the member-to-member port.
type Peers interface {
	Call(ctx context.Context, member, path string, in, out any) error
	// Fetch asks for what is too large for an answer. The caller closes the body.
	Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error)
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
	HandleStream(path string, answer func(context.Context, json.RawMessage) (io.ReadCloser, int64, error))
}

// Config is what Releases are made of.
type Config struct {
	Ledger  ledger.Ledger
	Peers   Peers
	Self    model.Member
	Trust   func() (staging.Trust, error) // who may sign releases now
	DataDir string
	// Package opens this member's own copy of an archive.
	Package func(context.Context, model.Archive) (*staging.Package, error)
	// Extract lays an executable beside the one that runs, if it is that image.
	Extract func(ctx context.Context, from io.Reader, image string) (path string, err error)
}

// Releases are those that members pass on to each other.
type Releases struct {
	Config
	proven bool // what vouches for the running image is kept
}

// New answers the questions of other members from now on.
func New(c Config) *Releases {
	r := &Releases{Config: c}
	c.Peers.Handle(pathRelease, r.answerRelease)
	c.Peers.HandleStream(pathBinary, r.answerBinary)
	c.Peers.Handle(pathLate, r.answerLate)
	return r
}

// KeepRunning writes down what vouches for the running image while its package is
// here: the package goes when it is unstaged, and the image stays.
func (r *Releases) KeepRunning(ctx context.Context, p ledger.Picture) error {
	if r.proven || p.Upgrade == nil || p.Upgrade.Archive.Images[r.Self.Platform] != r.Self.Image {
		return nil
	}
	kept, err := r.kept()
	if err != nil || kept.Image == r.Self.Image {
		r.proven = err == nil
		return err
	}
	pkg, err := r.Package(ctx, p.Upgrade.Archive)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil // this member was brought here without it
	}
	if err != nil {
		return err
	}
	proof, err := pkg.Proof()
	if err != nil {
		return err
	}
	return r.Keep(Offer{Version: p.Upgrade.Archive.Version, Platform: r.Self.Platform, Image: r.Self.Image, Proof: proof})
}

// Keep writes down what vouches for the image that runs, or is about to.
func (r *Releases) Keep(o Offer) error {
	raw, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return durable.WriteBytes(filepath.Join(r.DataDir, proofFile), 0o644, raw)
}

// kept is what was kept; nothing is the zero value.
func (r *Releases) kept() (o Offer, err error) {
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

// answerRelease offers what this member runs, if the cluster went there.
func (r *Releases) answerRelease(context.Context, json.RawMessage) (any, error) {
	p, err := r.Ledger.Look()
	if err != nil {
		return nil, err
	}
	o, err := r.kept()
	if err != nil {
		return nil, err
	}
	up := p.Daemon().Record()
	if up == nil || up.Phase != model.PhaseFinished || up.Archive.Images[r.Self.Platform] != r.Self.Image || o.Image != r.Self.Image {
		return nil, model.Problemf(model.NotFound, "%s runs no release that it can offer now", r.Self.Name)
	}
	o.Upgrade, o.Deadline = up.ID, up.Options.Deadline
	return o, nil
}

// answerBinary sends the executable that this process runs, whatever lies at its
// path by now.
func (r *Releases) answerBinary(context.Context, json.RawMessage) (io.ReadCloser, int64, error) {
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

// lateClaim is a member's wish to go, which it cannot write down for itself.
type lateClaim struct {
	Upgrade string `json:"upgrade"`
	Member  string `json:"member"`
	Boot    string `json:"boot"`
}

// lateTurn is the attempt that was claimed for it.
type lateTurn struct {
	Attempt int `json:"attempt"`
}

func tooOften(p *model.Progress) bool { return p != nil && p.Attempt-p.Before >= rollout.Attempts }

// answerLate claims the turn for a member whose store has stopped: it is out
// already. It may be asked again.
func (r *Releases) answerLate(ctx context.Context, in json.RawMessage) (any, error) {
	var c lateClaim
	if err := json.Unmarshal(in, &c); err != nil {
		return nil, model.Problemf(model.Malformed, "read who asks for its turn: %v", err)
	}
	p, err := r.Ledger.Look()
	if err != nil {
		return nil, err
	}
	name := p.Members[c.Member].Name
	if up := p.Daemon().Record(); up != nil && up.ID == c.Upgrade && tooOften(up.Member(c.Member)) {
		return nil, model.Problemf(model.Conflict, "%s has tried %d times: replace its binary by hand", name, rollout.Attempts)
	}
	if up := p.Upgrade; !kind.Of(up).MovesCluster && up.Completed && up.Turn == nil { // it hides the release; a conflict shows below
		if err := ledger.IgnoreConflict(r.Ledger.Propose(ctx, fsm.OpUpgradeRecall, fsm.UpgradeMember{ID: c.Upgrade, Member: c.Member})); err != nil {
			return nil, err
		}
	}
	err = r.Ledger.Propose(ctx, fsm.OpUpgradeLate, fsm.UpgradeLate{ID: c.Upgrade, Member: c.Member, Boot: c.Boot,
		Note: fmt.Sprintf("%s: stopped at what its version cannot read; its turn is claimed through %s", name, r.Self.Name)})
	if errors.Is(err, fsm.ErrConflict) {
		return nil, model.Problemf(model.Conflict, "%s cannot be upgraded now: another member is being upgraded, or a newer upgrade is in progress and must be completed or unstaged first", name)
	}
	if err != nil {
		return nil, err
	}
	if p, err = r.Ledger.Look(); err != nil {
		return nil, err
	}
	if up := p.Record(); up != nil && up.Turn != nil && up.Turn.Member == c.Member && up.Turn.Boot == c.Boot {
		return lateTurn{Attempt: up.Turn.Attempt}, nil
	}
	return nil, model.Problemf(model.Conflict, "the turn of %s is over", name)
}
