package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// apt is the Manager for Debian and its derivatives.
type apt struct{}

const (
	dpkgStatus = "/var/lib/dpkg/status"
	aptLists   = "/var/lib/apt/lists"
)

const errNoApt = unsupported("the host has neither apt nor dnf")

func (a apt) Pending(ctx context.Context, c Config) (Updates, error) {
	o, err := a.offers(ctx)
	if err != nil {
		return Updates{}, err
	}
	t, err := planUpgrade(ctx, c, nil)
	if err != nil {
		return Updates{}, err
	}
	return aptUpdates(ctx, c, o, t)
}

func (apt) offers(ctx context.Context) (offers, error) {
	if !exists(dpkgStatus) {
		return offers{}, errNoApt
	}
	if lists, _ := filepath.Glob(aptLists + "/*_Packages*"); len(lists) == 0 {
		return offers{}, errors.New("apt has no package lists: if it has sources, `apt-get update` or a patch gets them")
	}
	sources, own, err := securitySources(ctx)
	if err != nil {
		return offers{}, withRemedy(err, "")
	}
	o, err := readOffers(ctx, nil, func(source string) bool { return slices.Contains(sources, source) })
	switch {
	case len(sources) == 0:
		o.unknown = "no source of apt is a security archive"
	case !own:
		o.unknown = "no source of apt is a security archive for " + osRelease("VERSION_CODENAME")
	}
	return o, err
}

// keptBack is the reason for an update that lacks a dependency, needs one that is left out, or is phased.
const keptBack = "kept back by apt"

func aptUpdates(ctx context.Context, c Config, o offers, t transaction) (Updates, error) {
	held, err := heldPackages(ctx)
	return o.updates(t, func(one model.PackageChange) string {
		switch why := c.whyLeftOut(one.Name, held[bareName(one.Name)]); {
		case why != "":
			return why
		case isDowngrade(one):
			return "a pin asks for a downgrade"
		case one.To != o.candidates[one.Name]:
			return "ruled out by a pin or APT::Default-Release"
		}
		return keptBack
	}), err
}

func (apt) stateFiles() []string {
	return []string{dpkgStatus, aptLists, "/etc/apt/*", "/etc/apt/*.d/*"}
}

// WantsReboot reports microcode that was installed since the boot. Its packages do not write /run/reboot-required.
func (apt) WantsReboot(context.Context) (model.Need, string) {
	files, _ := filepath.Glob("/var/lib/dpkg/info/*-microcode.md5sums")
	for _, file := range files {
		if name := strings.TrimSuffix(filepath.Base(file), ".md5sums"); microcodePackage.MatchString(name) && changedAfter(file, BootTime()) {
			return model.NeedYes, name
		}
	}
	return model.NeedNo, ""
}

func (apt) Check(ctx context.Context) error {
	if !exists(dpkgStatus) {
		return errNoApt
	}
	out, err := run(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package}\n")
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		if state, name, _ := strings.Cut(strings.TrimSpace(line), " "); !slices.Contains([]string{"installed", "config-files", "not-installed"}, state) {
			return fmt.Errorf("the package %s is %s: repair that with `dpkg --configure -a`, or if its script keeps failing, install another version with `apt-get install %[1]s=VERSION`", name, state)
		}
	}
	if journal, _ := os.ReadDir("/var/lib/dpkg/updates"); len(journal) > 0 {
		return errors.New("dpkg was interrupted: run `dpkg --configure -a`")
	}
	return nil
}

func (apt) CheckLocks() error {
	return checkLocks("apt", "/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock", aptLists+"/lock")
}
