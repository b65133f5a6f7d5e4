package host

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/keylist"
)

// Offline extends System for an offline patch, which installs a package of .deb files instead of the updates
// in the host's repositories.
type Offline interface {
	// FreezeDebs is like System.Freeze, but takes the updates from a package. The package must be signed with
	// a key that root has pinned, or with a key that has replaced it through the signed key lists.
	FreezeDebs(ctx context.Context, run string, pkg io.ReaderAt, size int64, lists []model.KeyList) (Frozen, error)
}

// OpenOffline returns the Offline of a member. It does no I/O.
func OpenOffline(c Config) Offline { return router{OpenLocal(c)} }

const (
	// HostKeysFile holds the keys that may sign a package of debs, one on each line.
	HostKeysFile  = "/etc/theseus/host.keys"
	hostListsFile = patchDir + "/" + keyListsFile
	pinHostKeys   = "run `sudo theseus host enable --trusted-key K.pub` on it"
)

// PinHostKeys replaces the keys that may sign a package of debs for the host below root.
func PinHostKeys(root string, keys []string) error {
	root = absoluteRoot(root)
	if err := durable.WriteBytes(root+HostKeysFile, 0o644, []byte(strings.Join(keys, "\n")+"\n")); err != nil {
		return err
	}
	return durable.Remove(root + hostListsFile)
}

// hostKeys returns the keys that are trusted after applying the stored and the offered key lists to the
// pinned keys. changed reports whether the stored lists need an update.
func (l Local) hostKeys(offered []model.KeyList) (p keylist.Pinned, changed bool, err error) {
	root := l.config.Root
	if !exists(root + HostKeysFile) {
		return p, false, refused("the host trusts no key for a package of debs: %s", pinHostKeys)
	}
	if err := cmp.Or(CheckProtected(root, root+HostKeysFile), CheckProtected(root, root+hostListsFile)); err != nil {
		return p, false, err
	}
	trust, err := staging.LoadTrust([]string{root + HostKeysFile}, false)
	if err != nil {
		return p, false, refused("%v: %s", err, pinHostKeys)
	}
	stored, err := readOptional[[]model.KeyList](root + hostListsFile)
	if err != nil {
		return p, false, err
	}
	p, err = keylist.Pin(trust.Keys(), true, slices.Concat(stored, offered))
	return p, !slices.Equal(p.Lists, stored), err
}

// FollowHostKeys stores the key lists whose chain of signatures starts at the pinned keys, so that a revoked
// key stays revoked.
func (l Local) FollowHostKeys(ctx context.Context, lists []model.KeyList) error {
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	_, err = l.followHostKeys(lists)
	return err
}

func (l Local) followHostKeys(lists []model.KeyList) (keylist.Pinned, error) {
	p, changed, err := l.hostKeys(lists)
	if err == nil && changed {
		err = writeJSON(l.config.Root+hostListsFile, p.Lists)
	}
	return p, err
}

// relayHostKeys passes new key lists to the root helper, if the host has pinned keys.
func (r router) relayHostKeys(ctx context.Context, lists []model.KeyList) error {
	if _, changed, err := r.local.hostKeys(lists); err != nil || !changed || !r.Enabled() || r.local.config.Root != "" {
		return nil // Status reports the error
	}
	if r.direct() {
		return r.local.FollowHostKeys(ctx, lists)
	}
	_, err := remote{r.local.config, 2 * time.Minute}.call(ctx, Request{Operation: OpHostKeys, Lists: lists}, nil)
	return err
}

func (r router) FreezeDebs(ctx context.Context, run string, pkg io.ReaderAt, size int64, lists []model.KeyList) (Frozen, error) {
	p, proof, err := OpenPackage(ctx, pkg, size)
	if err != nil {
		return Frozen{}, err
	}
	if r.direct() {
		return r.local.FreezeOffer(ctx, run, Offer{Proof: proof, Lists: lists, Open: func(string) (*staging.Package, error) { return p, nil }}, size)
	}
	a, err := remote{r.local.config, freezeLimit}.call(ctx, Request{Operation: OpFreezeDebs, Run: run, Proof: proof, Lists: lists, Size: size}, io.NewSectionReader(pkg, 0, size))
	return a.Frozen, err
}

// FreezeOffer is FreezeDebs for a package of size bytes that is fetched only once its signature is verified.
func (l Local) FreezeOffer(ctx context.Context, run string, o Offer, size int64) (Frozen, error) {
	return l.freezeWith(ctx, run, func(p system.Patch, c system.Config) ([]model.PackageChange, []string, error) {
		keys, err := l.followHostKeys(o.Lists)
		if err != nil {
			return nil, nil, err
		}
		facts, err := keys.Verify(o.Proof)
		if err != nil {
			return nil, nil, refused("the host accepts only debs that are signed with the keys of `theseus host enable --trusted-key` or their successors: %v", err)
		}
		if len(facts.Debs) == 0 {
			return nil, nil, refused("the package holds no debs: build one with `theseus package build --debs DIR`")
		}
		if err := unpackDebs(p, o, size); err != nil {
			return nil, nil, err
		}
		if err := writeJSON(proofFile(p), o.Proof); err != nil {
			return nil, nil, err
		}
		return p.ResolveOffline(ctx, c)
	})
}

func proofFile(p system.Patch) string { return p.Dir + "/proof.json" }

// recheckSigner returns an error if p holds debs whose key the host no longer trusts.
func (l Local) recheckSigner(p system.Patch) error {
	if !exists(proofFile(p)) {
		return nil
	}
	proof, err := readJSON[staging.Proof](proofFile(p))
	if err != nil {
		return err
	}
	keys, _, err := l.hostKeys(nil)
	if err != nil {
		return err
	}
	if _, err := keys.Verify(proof); err != nil {
		return refused("the host no longer trusts the package of debs: %v; sign it with a trusted key, and start the patch again", err)
	}
	return nil
}

func unpackDebs(p system.Patch, o Offer, size int64) error {
	pkg, err := o.Open(p.Dir)
	if err != nil {
		return err
	}
	if err := checkVerified(pkg, o.Proof); err != nil {
		return err
	}
	if err := CheckRoom(p.Dir, size); err != nil {
		return err
	}
	if err := tree.MakeDirs(p.Repository()); err != nil {
		return err
	}
	return pkg.CopyDebs(func(file string, content io.Reader) error {
		f, err := os.OpenFile(p.Repository()+"/"+file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, content)
		return errors.Join(err, f.Close())
	})
}
