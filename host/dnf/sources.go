package dnf

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/rpm"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// A patch has its own copy of the repositories' settings, because dnf finds a list by the address of its mirror.

// sourceDirs holds dnf's defaults for the options that name the directories of those settings.
var sourceDirs = map[string]string{
	"reposdir": "/etc/yum.repos.d /etc/yum/repos.d /etc/distro.repos.d",
	"varsdir":  "/etc/yum/vars /etc/dnf/vars",
}

var dirsSetting = lazyregexp.New(`(?m)^(reposdir|varsdir)\s*=(.*)`)

// hostDirs returns the host's directories for an option in sourceDirs.
func hostDirs(option string) []string {
	dirs := sourceDirs[option]
	for _, m := range dirsSetting.FindAllStringSubmatch(disk.ReadText("/etc/dnf/dnf.conf"), -1) {
		if m[1] == option {
			dirs = m[2]
		}
	}
	return strings.Fields(strings.ReplaceAll(dirs, ",", " "))
}

// sourcesKey changes with the repositories' settings.
func sourcesKey() (key string) {
	for _, dir := range slices.Concat(hostDirs("reposdir"), hostDirs("varsdir")) {
		key += disk.FilesKey(dir + "/*")
	}
	return key
}

const sourcesKeyFile = "sources/key"

func copySources(p pkgmgr.Patch) error {
	key := sourcesKey()
	for option := range sourceDirs {
		for i, dir := range hostDirs(option) {
			to := p.File(fmt.Sprintf("sources/%s%02d", option, i))
			if err := os.MkdirAll(to, 0o700); err != nil { // the settings may hold a password
				return err
			}
			files, _ := os.ReadDir(dir) // dnf too passes over what it cannot read
			for _, file := range files {
				if err := os.WriteFile(to+"/"+file.Name(), []byte(disk.ReadText(dir+"/"+file.Name())), 0o600); err != nil {
					return err
				}
			}
		}
	}
	return os.WriteFile(p.File(sourcesKeyFile), []byte(key), 0o600)
}

// frozenOptions makes dnf use the lists and the sources of a patch. That of an older root helper has no sources.
func frozenOptions(p pkgmgr.Patch) []string {
	options := []string{"--setopt=cachedir=" + p.File("lists"), "--setopt=*.metadata_expire=-1", "--setopt=check_config_file_age=0"}
	for _, option := range slices.Sorted(maps.Keys(sourceDirs)) {
		if dirs, _ := filepath.Glob(p.File("sources/" + option + "*")); len(dirs) > 0 {
			options = append(options, "--setopt="+option+"="+strings.Join(dirs, ","))
		}
	}
	return options
}

// Barred implements pkgmgr.Manager. KeptBack sees all settings but those of the repositories.
func (Manager) Barred(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) ([]string, error) {
	if !disk.Exists(p.File(sourcesKeyFile)) || disk.ReadText(p.File(sourcesKeyFile)) == sourcesKey() {
		return nil, nil
	}
	names, err := p.WithFate(ctx, pkgmgr.Orphaned, changes)
	if err != nil {
		return nil, err
	}
	all, err := query(ctx, slices.Concat(lenient, unlocked), changes)
	if err != nil {
		return nil, err
	}
	allowed, err := query(ctx, lenient, changes)
	for _, one := range changes {
		wanted := func(o offer) bool { return o.version == one.To }
		if !slices.ContainsFunc(all[one.Name], wanted) { // its successors stand for a superseded version
			wanted = func(o offer) bool { return rpm.Compare(o.version, one.To) > 0 }
		}
		if slices.ContainsFunc(all[one.Name], wanted) && !slices.ContainsFunc(allowed[one.Name], wanted) {
			names = append(names, one.Name)
		}
	}
	return names, err
}
