package self

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/stage"
)

// offeringPeers are other members, each with the release that it offers.
type offeringPeers struct {
	nodetest.NoCluster
	offers map[string]Offer
}

func (f offeringPeers) Call(_ context.Context, member, path string, _, out any) error {
	o, there := f.offers[member]
	if path != pathRelease || !there {
		return model.Problemf(model.NotFound, "no release")
	}
	*out.(*Offer) = o
	return nil
}

// newOffer builds a release of this version for linux/amd64, signed by key unless key is "".
func newOffer(t *testing.T, version, key string) Offer {
	t.Helper()
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "theseusd"), []byte(release.StampText("theseusd", version)), 0o755); err != nil {
		t.Fatal(err)
	}
	r := staging.Recipe{Version: version, Bins: map[string]string{"linux/amd64": bin}}
	if key != "" {
		k, err := staging.LoadKey(key, "")
		if err != nil {
			t.Fatal(err)
		}
		r.Key = &k
	}
	var archive bytes.Buffer
	if err := staging.Build(&archive, r); err != nil {
		t.Fatal(err)
	}
	pkg, err := staging.Open(bytes.NewReader(archive.Bytes()), int64(archive.Len()), archivefile.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	proof, err := pkg.Proof()
	if err != nil {
		t.Fatal(err)
	}
	facts, err := proof.Verify(staging.Trust{AllowUnsigned: true})
	if err != nil {
		t.Fatal(err)
	}
	return Offer{Upgrade: "u", Version: version, Platform: "linux/amd64", Image: facts.Images["linux/amd64"], Proof: proof}
}

func newKey(t *testing.T) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "key")
	if err := staging.Keygen(path, ""); err != nil {
		t.Fatal(err)
	}
	return path
}

// Only the signature can be trusted: otherwise any peer could make this member run arbitrary code (rule S12).
func TestFind_RequiresTrustedKey(t *testing.T) {
	ours, theirs := newKey(t), newKey(t)
	trust, err := staging.LoadTrust([]string{ours + ".pub"}, false)
	if err != nil {
		t.Fatal(err)
	}
	good := newOffer(t, "1.1.0", ours)
	with := func(change func(*Offer)) Offer { o := good; change(&o); return o }
	for name, c := range map[string]struct {
		offer Offer
		word  string
	}{
		"unsigned":                      {newOffer(t, "1.1.0", ""), "not signed"},
		"signed by an unknown key":      {newOffer(t, "1.1.0", theirs), "not trusted here"},
		"with sums that were changed":   {with(func(o *Offer) { o.Proof.Sums = append([]byte("\n"), o.Proof.Sums...) }), "does not match"},
		"with another manifest":         {with(func(o *Offer) { o.Proof.Manifest = newOffer(t, "9.9.9", "").Proof.Manifest }), "manifest"},
		"with another image":            {with(func(o *Offer) { o.Image = "sha256:other" }), "its signature is for 1.1.0"},
		"with another version":          {with(func(o *Offer) { o.Version = "1.2.0" }), "its signature is for 1.1.0"},
		"for another platform":          {with(func(o *Offer) { o.Platform = "linux/arm64" }), "not on linux/amd64"},
		"of the version that runs here": {newOffer(t, "1.0.0", ours), "not newer"},
		"of a version from before":      {newOffer(t, "0.9.0", ours), "not newer"},
		"that is empty":                 {Offer{}, "not on linux/amd64"},
	} {
		r := &Releases{Node: &node.Node{Self: model.Member{ID: "me", Version: "1.0.0", Platform: "linux/amd64"}, Cluster: offeringPeers{offers: map[string]Offer{"a": c.offer}}},
			Keys: keysOf(t, trust)}
		members := map[string]model.Member{"me": {ID: "me"}, "a": {ID: "a", Name: "a"}}
		if _, _, err := r.Find(t.Context(), ledger.Picture{Members: members}); err == nil || !strings.Contains(err.Error(), c.word) {
			t.Errorf("offer %s: error = %v, want %q", name, err, c.word)
		}
		r.Cluster = offeringPeers{offers: map[string]Offer{"a": c.offer, "b": good}}
		members["b"] = model.Member{ID: "b", Name: "b"}
		if peer, o, err := r.Find(t.Context(), ledger.Picture{Members: members}); err != nil || peer != "b" || o.Image != good.Image {
			t.Errorf("an offer %s hides a valid one: %s, %v", name, peer, err)
		}
	}
}

func TestFind_NoOtherMember(t *testing.T) {
	r := &Releases{Node: &node.Node{Self: model.Member{ID: "n1"}}}
	_, _, err := r.Find(t.Context(), ledger.Picture{Members: map[string]model.Member{"n1": {}}})
	if err == nil || err.Error() != "there is no other member to copy a release from" {
		t.Errorf("%v", err)
	}
}

// hungPeer accepts requests and never responds, like a stopped process.
type hungPeer struct{ nodetest.NoCluster }

func (hungPeer) Call(ctx context.Context, _, _ string, _, _ any) error {
	<-ctx.Done()
	return ctx.Err()
}

// The lagging member's main loop waits for Claim, so it needs a timeout.
func TestClaim_TimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Releases{Node: &node.Node{Cluster: hungPeer{}}}
		if _, err := r.Claim(t.Context(), "n2", Offer{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

// keysOf returns the keys of a member in a cluster without key lists.
func keysOf(t *testing.T, own staging.Trust) *stage.Keys {
	return &stage.Keys{Node: &node.Node{Records: testrecords.New(t, fsm.Level)}, Own: own}
}
