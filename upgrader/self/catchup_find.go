package self

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// askLimit is the timeout for a request to another member.
const askLimit = 5 * time.Second

// claimLimit is the timeout for Claim. It is longer than the time by which a leadership change can delay a
// write.
const claimLimit = 30 * time.Second

// Claim asks another member to claim the turn for this one, which cannot write to the log. It returns the
// attempt number and is idempotent.
func (r *Releases) Claim(ctx context.Context, member string, o Offer) (attempt int, err error) {
	ctx, cancel := context.WithTimeout(ctx, claimLimit)
	defer cancel()
	var turn lateTurn
	err = r.Cluster.Call(ctx, member, pathLate, lateClaim{Upgrade: o.Upgrade, Member: r.Self.ID, Boot: r.Self.Boot}, &turn)
	return turn.Attempt, err
}

// Find asks the other members for a release that is newer than the running one and signed by a trusted key.
func (r *Releases) Find(ctx context.Context, p ledger.Picture) (peer string, o Offer, err error) {
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(p.Without(r.Self.ID).Members)) {
		o, err := r.ask(ctx, id)
		if err == nil && !release.Older(r.Self.Version, o.Version) {
			err = fmt.Errorf("it runs %s, which is not newer than %s", o.Version, r.Self.Version)
		}
		if err == nil {
			return id, o, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", p.Members[id].Name, err))
	}
	if len(errs) == 0 {
		return "", o, errors.New("there is no other member to copy a release from")
	}
	return "", o, fmt.Errorf("no member offers a release that this one can use: %w", errors.Join(errs...))
}

func (r *Releases) ask(ctx context.Context, member string) (o Offer, err error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if err := r.Cluster.Call(ctx, member, pathRelease, struct{}{}, &o); err != nil {
		return o, err
	}
	if o.Platform != r.Self.Platform {
		return o, fmt.Errorf("it runs on %s, not on %s", o.Platform, r.Self.Platform)
	}
	trust, err := r.Keys.Now()
	if err != nil {
		return o, err
	}
	facts, err := o.Proof.Verify(trust)
	if err != nil {
		return o, err
	}
	if facts.Version != o.Version || facts.Images[o.Platform] != o.Image {
		return o, fmt.Errorf("its signature is for %s (binary %s), which is not the build that it offers", facts.Version, facts.Images[o.Platform])
	}
	return o, nil
}

// downloadIdleLimit is how long a binary's download may stall.
const downloadIdleLimit = 2 * time.Minute

// Take downloads a peer's binary and writes it beside the installed one.
func (r *Releases) Take(ctx context.Context, member, image string) (path string, err error) {
	ctx, deadline := peer.WithIdleLimit(ctx, downloadIdleLimit)
	defer deadline.Stop()
	body, _, err := r.Cluster.Fetch(ctx, member, pathBinary, struct{}{})
	if err != nil {
		return "", fmt.Errorf("fetch the release: %w", err)
	}
	defer body.Close()
	return r.Own.Extract(ctx, deadline.Reader(body), image)
}

// Fetch downloads the binary with this image from a peer that runs it.
func (r *Releases) Fetch(ctx context.Context, image string) (path string, err error) {
	p, err := r.Look()
	if err != nil {
		return "", err
	}
	peer, o, err := r.Find(ctx, p)
	if err != nil {
		return "", err
	}
	if o.Image != image {
		return "", fmt.Errorf("%s runs %s, not %s", p.Members[peer].Name, o.Image, image)
	}
	return r.Take(ctx, peer, image)
}
