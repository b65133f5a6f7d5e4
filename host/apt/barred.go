package apt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/durable"
)

// BarFile holds the pins against the withheld versions. It sorts first, because the first pin that matches counts.
// deploy/package/before-removal knows its name.
const BarFile = "/etc/apt/preferences.d/00-theseus-withheld"

// SetBars keeps unattended-upgrades, and any other upgrade with apt, from some versions.
func SetBars(bars []pkgmgr.Bar) error {
	if len(bars) == 0 {
		return durable.Remove(BarFile)
	}
	text := "# Written by Theseus for `theseus host withhold`. `theseus host allow` removes an entry.\n\n"
	anyArch := func(names []string) string { return strings.Join(names, ":any ") + ":any" }
	for _, bar := range bars {
		if len(bar.Present) > 0 { // `apt-get install` fails for an installed package that has no candidate
			text += "Package: " + anyArch(bar.Present) + "\nPin: release a=now\nPin-Priority: 100\n\n"
		}
	}
	for _, bar := range bars {
		text += refusingPin(anyArch(bar.Packages), "version /"+bar.Versions+"/")
	}
	return pkgmgr.WriteIfChanged(BarFile, text)
}

// runUnbarred runs a program of apt with all pins but those of BarFile. Theseus must see a withheld update to report
// it, and to try it again. apt cannot skip a file, so it gets a directory with links to the others.
func runUnbarred(ctx context.Context, program string, args ...string) (string, error) {
	if !disk.Exists(BarFile) {
		return pkgmgr.Run(ctx, program, args...)
	}
	dir, err := os.MkdirTemp("", "theseus-preferences")
	if err != nil {
		return "", fmt.Errorf("copy apt's preferences: %w", err)
	}
	defer os.RemoveAll(dir)
	files, _ := filepath.Glob(filepath.Dir(BarFile) + "/*") // the pattern is valid
	for _, file := range files {
		if file == BarFile {
			continue
		}
		if err := os.Symlink(file, filepath.Join(dir, filepath.Base(file))); err != nil {
			return "", fmt.Errorf("copy apt's preferences: %w", err)
		}
	}
	return pkgmgr.Run(ctx, program, slices.Concat([]string{"-o", "Dir::Etc::preferencesparts=" + dir}, args)...)
}
