// Package apt lists, freezes and downloads the updates of Debian and its derivatives. offline*.go serves hosts without a repository,
// and repack*.go builds a deb from an installed package.
package apt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// Manager is the pkgmgr.Manager for Debian and its derivatives.
type Manager struct{}

const (
	DpkgStatus = "/var/lib/dpkg/status"
	listsDir   = "/var/lib/apt/lists"
)

const errNoApt = pkgmgr.Unsupported("the host has neither apt nor dnf")

// Pending implements pkgmgr.Manager.
func (a Manager) Pending(ctx context.Context, c system.Config) (pkgmgr.Updates, error) {
	o, err := a.offers(ctx)
	if err != nil {
		return pkgmgr.Updates{}, err
	}
	t, err := PlanUpgrade(ctx, c, nil)
	if err != nil {
		return pkgmgr.Updates{}, err
	}
	all, err := readIndexes(ctx, nil)
	if err != nil {
		return pkgmgr.Updates{}, err
	}
	updates, err := Updates(ctx, c, o, t)
	updates.Archives = all.archives()
	return updates, err
}

func (Manager) offers(ctx context.Context) (pkgmgr.Offers, error) {
	if !disk.Exists(DpkgStatus) {
		return pkgmgr.Offers{}, errNoApt
	}
	if !hasLists() {
		return pkgmgr.Offers{}, errors.New("apt has no package lists: if it has sources, `apt-get update` or a patch gets them")
	}
	sources, own, err := securitySources(ctx)
	if err != nil {
		return pkgmgr.Offers{}, pkgmgr.WithRemedy(err, "")
	}
	release, err := ownRelease(ctx, nil)
	if err != nil {
		return pkgmgr.Offers{}, err
	}
	defer release.close()
	o, err := release.offers(ctx, sources)
	switch {
	case len(sources) == 0:
		o.Unknown = "no source of apt is a security archive"
	case !own:
		o.Unknown = "no source of apt is a security archive for " + pkgmgr.OSRelease("VERSION_CODENAME")
	}
	return o, err
}

func hasLists() bool {
	lists, _ := filepath.Glob(listsDir + "/*_Packages*")
	return len(lists) > 0
}

// KeptBack is the reason for an update that lacks a dependency, or needs one that is left out.
const KeptBack = "kept back by apt"

// Updates lists the updates that t makes, and those that it leaves out with their reasons.
func Updates(ctx context.Context, c system.Config, o pkgmgr.Offers, t pkgmgr.Transaction) (pkgmgr.Updates, error) {
	held, err := heldPackages(ctx)
	return o.Updates(t, func(one model.PackageChange) string {
		switch why := c.WhyLeftOut(one.Name, held[system.BareName(one.Name)]); {
		case why != "":
			return why
		case isDowngrade(one):
			return "a pin asks for a downgrade"
		case one.To != o.Candidates[one.Name]:
			return "ruled out by a pin or APT::Default-Release"
		case o.AwaitsPhasing(one.Name):
			return system.LeftOutPhased
		}
		return KeptBack
	}), err
}

// StateFiles implements pkgmgr.Manager.
func (Manager) StateFiles() []string {
	return []string{DpkgStatus, listsDir, "/etc/apt/*", "/etc/apt/*.d/*"}
}

// WantsReboot reports microcode that was installed since the boot. Its packages do not write /run/reboot-required.
func (Manager) WantsReboot(context.Context) (model.Need, string) {
	files, _ := filepath.Glob("/var/lib/dpkg/info/*-microcode.md5sums")
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".md5sums")
		if system.MicrocodePackage.MatchString(name) && disk.ChangedAfter(file, kernel.BootTime()) {
			return model.NeedYes, name
		}
	}
	return model.NeedNo, ""
}

// Check implements pkgmgr.Manager.
func (Manager) Check(ctx context.Context) error {
	if !disk.Exists(DpkgStatus) {
		return errNoApt
	}
	out, err := pkgmgr.Run(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package}\n")
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		state, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !slices.Contains([]string{"installed", "config-files", "not-installed"}, state) {
			return fmt.Errorf("the package %s is %s: repair that with `dpkg --configure -a`, "+
				"or if its script keeps failing, install another version with `apt-get install %[1]s=VERSION`", name, state)
		}
	}
	if journal, _ := os.ReadDir("/var/lib/dpkg/updates"); len(journal) > 0 {
		return errors.New("dpkg was interrupted: run `dpkg --configure -a`")
	}
	return nil
}

// CheckLocks implements pkgmgr.Manager.
func (Manager) CheckLocks() error {
	return pkgmgr.CheckLocks("apt", "/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock", listsDir+"/lock")
}
