package apt

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
)

// Warnings implements pkgmgr.Manager.
func (Manager) Warnings(ctx context.Context) (warnings []string) {
	warnings = Unattended(ctx)
	at := pkgmgr.Later(pkgmgr.LastRefreshes().Succeeded, disk.OldestFile(listsDir+"/partial")).UTC() // every `apt-get update` writes there
	if hasLists() && !at.IsZero() && time.Since(at) > 7*24*time.Hour {
		warnings = append(warnings, "apt's lists were last refreshed on "+at.Format(time.DateOnly)+
			", so updates may be missing: `theseus host patch --dry-run` refreshes them")
	}
	if file := needrestartActs(); file != "" && disk.Exists("/usr/sbin/needrestart") {
		warnings = append(warnings, "needrestart restarts services on its own after apt: set $nrconf{restart} = 'l'; in "+file)
	}
	return warnings
}

// Unattended returns a warning if unattended-upgrades is set to install updates.
func Unattended(ctx context.Context) []string {
	if !disk.Exists("/usr/bin/unattended-upgrade") {
		return nil
	}
	set, err := pkgmgr.Run(ctx, "apt-config", "shell", "EVERY", "APT::Periodic::Unattended-Upgrade", "ENABLE", "APT::Periodic::Enable",
		"REBOOT", "Unattended-Upgrade::Automatic-Reboot/b", "SHUTDOWN", "Unattended-Upgrade::InstallOnShutdown/b")
	if err != nil {
		return []string{"it is unknown whether unattended-upgrades is on: " + err.Error()}
	}
	periodic := strings.Contains(set, "EVERY=") && !strings.Contains(set, "EVERY='0'") && !strings.Contains(set, "ENABLE='0'")
	if !periodic && !strings.Contains(set, "SHUTDOWN='true'") {
		return nil
	}
	what := "restart services"
	if strings.Contains(set, "REBOOT='true'") {
		what += " and reboot"
	}
	return []string{"unattended-upgrades may " + what + " on its own, and installs versions that still bake: `" +
		pkgmgr.TakeoverCommand + "` turns it off"}
}

var (
	restartMode = lazyregexp.New(`(?m)^\s*\$nrconf\{['"]?restart['"]?\}\s*=\s*['"](\w)['"]`)
	ubuntuMode  = lazyregexp.New(`(?m)^[^#/\n]*DPkg::Post-Invoke.* -m ?u\b`)
)

// needrestartActs returns the file to edit if needrestart is set to restart services unasked, or else "".
// Ubuntu's hook for apt makes that the default.
func needrestartActs() (cause string) {
	const main = "/etc/needrestart/needrestart.conf"
	if ubuntuMode.MatchString(disk.ReadText("/etc/apt/apt.conf.d/99needrestart")) {
		cause = main
	}
	parts, _ := filepath.Glob("/etc/needrestart/conf.d/*.conf")
	for _, file := range append([]string{main}, parts...) {
		for _, m := range restartMode.FindAllStringSubmatch(disk.ReadText(file), -1) {
			cause = ""
			if m[1] == "a" {
				cause = file
			}
		}
	}
	return cause
}

var (
	blacklistEntry = lazyregexp.New(`(?mi)^Unattended-Upgrade::Package-Blacklist:: "(.+)";$`)
	defaultRelease = lazyregexp.New(`(?mi)^APT::Default-Release "([a-z]+)";$`)
)

// PatchWarnings reports settings of apt that make a patch install more, or less, than root may expect.
func PatchWarnings(ctx context.Context, m pkgmgr.Manager, c system.Config) (warnings []string) {
	if m != (Manager{}) {
		return nil
	}
	settings, _ := pkgmgr.Run(ctx, "apt-config", "dump") // if apt cannot read its settings, listing the updates fails too
	if m := defaultRelease.FindStringSubmatch(settings); m != nil && pkgmgr.OSRelease("ID") == "debian" {
		warnings = append(warnings, fmt.Sprintf(`APT::Default-Release ranks %s above its security archive, `+
			`so apt may leave security updates out: set it to "/^%[1]s(|-security|-updates)$/"`, m[1]))
	}
	if names := blacklisted(ctx, c, settings); len(names) > 0 {
		warnings = append(warnings, "a patch does not obey the Package-Blacklist of unattended-upgrades, and would update "+
			natural.List(names, 5)+": to prevent that, use `apt-mark hold`, or \"exclude\" in "+system.ConfigFile)
	}
	return warnings
}

// SourceWarnings reports sources that do not fit the host's release.
func SourceWarnings(ctx context.Context, m pkgmgr.Manager) []string {
	if m != (Manager{}) {
		return nil
	}
	return slices.Concat(securityWarnings(ctx), releaseWarnings(ctx))
}

// securityWarnings reports an apt that has the main archive of the host's release, but not its security archive.
func securityWarnings(ctx context.Context) []string {
	codename := pkgmgr.OSRelease("VERSION_CODENAME")
	if lists, _ := filepath.Glob(listsDir + "/*_dists_" + codename + "_*Packages*"); len(lists) == 0 {
		return nil
	}
	if _, own, err := securitySources(ctx); own || err != nil { // the freeze reports an apt that fails
		return nil
	}
	return []string{"security fixes may be missing: add " + codename + "-security to apt's sources"}
}

// blacklisted returns the installed packages that unattended-upgrades leaves out, and a patch does not.
func blacklisted(ctx context.Context, c system.Config, settings string) (names []string) {
	entries := blacklistEntry.FindAllStringSubmatch(settings, -1)
	if len(entries) == 0 {
		return nil
	}
	installed, _ := Manager{}.Versions(ctx) // Check reports a dpkg that fails
	held, _ := heldPackages(ctx)
	for _, entry := range entries {
		pattern, err := regexp.Compile("^(?:" + entry[1] + ")")
		if err != nil { // Python knows more syntax
			names = append(names, entry[1])
			continue
		}
		for name := range installed {
			if name = system.BareName(name); pattern.MatchString(name) && c.WhyLeftOut(name, held[name]) == "" {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
