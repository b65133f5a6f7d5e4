package self

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

const platform = runtime.GOOS + "/" + runtime.GOARCH

// The programs in WorkDir.
const (
	newHelper = "theseusd"
	newCLI    = "theseus"
	oldHelper = "installer"
)

// Helper is the running root helper.
type Helper struct {
	Root  string            // prefix of every host path, for tests
	Units map[string]string // of its own release; see the function Units
}

var beginning sync.Mutex

// errBusy is temporary, as its kind says.
var errBusy = model.Problemf(model.Conflict, "an installation of Theseus is running: see `systemctl status %s`", unitName)

// Begin verifies a package, tries its programs, and starts their installation. ReadPlan gives the result.
// After an error the installed files are unchanged.
func (h Helper) Begin(ctx context.Context, o deploy.Offer) error {
	if !beginning.TryLock() {
		return errBusy
	}
	defer beginning.Unlock()
	if err := checkUnitIdle(ctx); err != nil {
		return err
	}
	plan, err := h.admit(ctx, o)
	if err != nil {
		return err
	}
	if err := h.removeUnit(ctx); err != nil {
		return err
	}
	if err := h.prepare(ctx, &plan, o); err != nil {
		return errors.Join(err, h.tidy())
	}
	if err := disk.WriteJSON(h.file(planFile), plan); err != nil {
		return err
	}
	return h.startUnit(context.WithoutCancel(ctx))
}

// admit judges a package by its proof, before a byte of it is read.
func (h Helper) admit(ctx context.Context, o deploy.Offer) (plan Plan, err error) {
	for _, path := range []string{WorkDir, HelperLink} {
		if err := disk.CheckProtected(h.Root, h.Root+path); err != nil {
			return plan, err
		}
	}
	facts, err := h.verify(ctx, o)
	if err != nil {
		return plan, err
	}
	if err := h.checkLater(facts.Version); err != nil {
		return plan, err
	}
	plan.Version = facts.Version
	if plan.Manager, err = owner(ctx, h.helperFile()); err != nil || plan.Manager == "" {
		return plan, err
	}
	if err := managers[plan.Manager].checkLocks(); err != nil {
		return plan, model.Problemf(model.Conflict, "%v", err)
	}
	return plan, nil
}

func (h Helper) verify(ctx context.Context, o deploy.Offer) (facts staging.Facts, err error) {
	if !disk.Exists(h.Root + hostpatch.HostKeysFile) {
		return facts, host.Refused("root has pinned no key on this host: run `sudo theseus setup --self-upgrade` there")
	}
	local := hostpatch.OpenLocal(host.Config{Root: h.Root})
	if err := local.FollowHostKeys(ctx, o.Lists); err != nil {
		return facts, err
	}
	keys, _, err := local.HostKeys(o.Lists)
	if err != nil {
		return facts, err
	}
	if facts, err = keys.Verify(o.Proof); err != nil {
		return facts, host.Refused("root accepts only a package that is signed with a key of %s: %v", hostpatch.HostKeysFile, err)
	}
	switch {
	case len(facts.Images) == 0:
		return facts, host.Refused("the package is not one of Theseus")
	case facts.Images[platform] == "" || facts.CLIs[platform] == "":
		return facts, host.Refused("the package lacks theseusd or theseus for %s: build it with both programs", platform)
	}
	return facts, nil
}

// checkLater accepts a later version, and the installed one if its installation has not succeeded.
func (h Helper) checkLater(version string) error {
	installed, err := VersionOf(h.helperFile())
	if err != nil {
		return err
	}
	unfinished, err := ReadPlan(h.Root)
	if err != nil {
		return err
	}
	again := installed == version && unfinished.Version == version
	switch {
	case installed == "":
		return host.Refused("the root helper has no version, so no package is known to be later")
	case !release.OlderTheseus(installed, version) && !again:
		return host.Refused("the package has version %s, which is not later than the root helper's %s", version, installed)
	}
	return nil
}

// helperFile returns the file behind HelperLink.
func (h Helper) helperFile() string {
	if file, err := filepath.EvalSymlinks(h.Root + HelperLink); err == nil {
		return file
	}
	return h.Root + HelperLink // its reader reports the error
}

// prepare fills WorkDir, and completes the plan.
func (h Helper) prepare(ctx context.Context, plan *Plan, o deploy.Offer) error {
	if err := h.unpack(*plan, o); err != nil {
		return err
	}
	units, err := h.try(ctx, plan.Version)
	if err != nil {
		return err
	}
	if m, packaged := managers[plan.Manager]; packaged {
		if err := m.check(ctx, h.file(m.file()), h.file(newHelper)); err != nil {
			return err
		}
	}
	if err := h.planUnits(plan, units); err != nil {
		return err
	}
	if err := h.planPrograms(ctx, plan); err != nil {
		return err
	}
	return copyFile("/proc/self/exe", h.file(oldHelper), 0o700)
}

func (h Helper) unpack(plan Plan, o deploy.Offer) error {
	if err := h.tidy(); err != nil {
		return err
	}
	if err := tree.MakeDirs(h.Root + WorkDir); err != nil {
		return err
	}
	pkg, err := o.Open(h.Root + WorkDir)
	if err != nil {
		return err
	}
	if err := deploy.CheckVerified(pkg, o.Proof); err != nil {
		return err
	}
	parts := map[string]func(string) (io.ReadCloser, int64, error){newHelper: pkg.Binary, newCLI: pkg.CLI}
	if m, packaged := managers[plan.Manager]; packaged {
		parts[m.file()] = func(platform string) (io.ReadCloser, int64, error) { return pkg.Installer(platform, m.kind) }
	}
	for name, open := range parts {
		if err := h.extract(name, open); err != nil {
			return err
		}
	}
	return nil
}

// extract writes a file of the package, which appears only once its checksum has matched.
func (h Helper) extract(name string, open func(platform string) (io.ReadCloser, int64, error)) error {
	content, size, err := open(platform)
	if err != nil {
		return err
	}
	defer content.Close()
	const copies = 3 // this one, the installed one, and the old helper
	if err := disk.CheckRoom(h.Root+WorkDir, copies*size); err != nil {
		return err
	}
	return write(h.file(name), 0o700, content)
}
