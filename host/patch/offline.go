package patch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

const (
	// HostKeysFile holds the keys that may sign a package of debs, or one that replaces the root helper, one on each line.
	HostKeysFile  = "/etc/theseus/host.keys"
	hostListsFile = system.PatchDir + "/" + records.KeyListsFile
	pinHostKeys   = "run `sudo theseus host enable --trusted-key K.pub` on it"
)

// PinHostKeys replaces the keys that may sign a package of debs for the host below root.
func PinHostKeys(root string, keys []string) error {
	root = disk.AbsoluteRoot(root)
	if err := durable.WriteBytes(root+HostKeysFile, 0o644, []byte(strings.Join(keys, "\n")+"\n")); err != nil {
		return err
	}
	return durable.Remove(root + hostListsFile)
}

// AddHostKeys pins further keys. The key lists stay, and so does each revocation.
func AddHostKeys(root string, keys []string) error {
	var pinned []string
	if disk.Exists(root + HostKeysFile) {
		trust, err := staging.LoadTrust([]string{root + HostKeysFile}, false)
		if err != nil {
			return fmt.Errorf("%w: mend or delete %s", err, root+HostKeysFile)
		}
		pinned = trust.Keys()
	}
	added := lists.Without(keys, func(key string) bool { return slices.Contains(pinned, key) })
	if len(added) == 0 {
		return nil
	}
	return durable.WriteBytes(root+HostKeysFile, 0o644, []byte(strings.Join(slices.Concat(pinned, added), "\n")+"\n"))
}

// HostKeys returns the keys that are trusted after applying the stored and the offered key lists to the
// pinned keys. changed reports whether the stored lists need an update.
func (l Local) HostKeys(offered []model.KeyList) (p staging.PinnedKeys, changed bool, err error) {
	root := l.Root
	if !disk.Exists(root + HostKeysFile) {
		return p, false, host.Refused("the host trusts no key for a package of debs: %s", pinHostKeys)
	}
	for _, file := range []string{HostKeysFile, hostListsFile} {
		if err := disk.CheckProtected(root, root+file); err != nil {
			return p, false, err
		}
	}
	trust, err := staging.LoadTrust([]string{root + HostKeysFile}, false)
	if err != nil {
		return p, false, host.Refused("%v: %s", err, pinHostKeys)
	}
	stored, err := disk.ReadOptional[[]model.KeyList](root + hostListsFile)
	if err != nil {
		return p, false, err
	}
	p, err = staging.PinKeys(trust.Keys(), true, slices.Concat(stored, offered))
	return p, !slices.Equal(p.Lists, stored), err
}

// FollowHostKeys stores the key lists whose chain of signatures starts at the pinned keys, so that a revoked
// key stays revoked. The host need not be enabled.
func (l Local) FollowHostKeys(ctx context.Context, lists []model.KeyList) error {
	if _, changed, err := l.HostKeys(lists); err != nil || !changed {
		return err
	}
	if err := tree.MakeDirs(l.Root + system.PatchDir); err != nil { // HostKeys has checked that it is protected
		return err
	}
	unlock, err := l.awaitPatchLock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	_, err = l.followHostKeys(lists)
	return err
}

func (l Local) followHostKeys(lists []model.KeyList) (staging.PinnedKeys, error) {
	p, changed, err := l.HostKeys(lists)
	if err == nil && changed {
		err = disk.WriteJSON(l.Root+hostListsFile, p.Lists)
	}
	return p, err
}

// FreezeOffer is FreezeDebs for a package of size bytes that is fetched only once its signature is verified.
func (l Local) FreezeOffer(ctx context.Context, run string, keep []string, o deploy.Offer, size int64) (host.Frozen, error) {
	return l.freezeWith(ctx, run, keep, func(p pkgmgr.Patch, c system.Config) ([]model.PackageChange, []string, error) {
		keys, err := l.followHostKeys(o.Lists)
		if err != nil {
			return nil, nil, err
		}
		facts, err := keys.Verify(o.Proof)
		if err != nil {
			return nil, nil, host.Refused("the host accepts only debs that are signed with the keys of `theseus host enable --trusted-key` or their successors: %v", err)
		}
		if len(facts.Debs) == 0 {
			return nil, nil, host.Refused("the package holds no debs: build one with `theseus package build --debs DIR`")
		}
		if err := unpackDebs(p, o, size); err != nil {
			return nil, nil, err
		}
		if err := disk.WriteJSON(proofFile(p), o.Proof); err != nil {
			return nil, nil, err
		}
		return apt.ResolveOffline(ctx, p, c)
	})
}

func proofFile(p pkgmgr.Patch) string { return p.Dir + "/proof.json" }

// recheckSigner returns an error if p holds debs whose key the host no longer trusts.
func (l Local) recheckSigner(p pkgmgr.Patch) error {
	if !disk.Exists(proofFile(p)) {
		return nil
	}
	proof, err := disk.ReadJSON[staging.Proof](proofFile(p))
	if err != nil {
		return err
	}
	keys, _, err := l.HostKeys(nil)
	if err != nil {
		return err
	}
	if _, err := keys.Verify(proof); err != nil {
		return host.Refused("the host no longer trusts the package of debs: %v; sign it with a trusted key, and start the patch again", err)
	}
	return nil
}

func unpackDebs(p pkgmgr.Patch, o deploy.Offer, size int64) error {
	pkg, err := o.Open(p.Dir)
	if err != nil {
		return err
	}
	if err := deploy.CheckVerified(pkg, o.Proof); err != nil {
		return err
	}
	if err := disk.CheckRoom(p.Dir, size); err != nil {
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
