package apt

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Versions implements pkgmgr.Manager.
func (Manager) Versions(ctx context.Context) (pkgmgr.Versions, error) {
	if !disk.Exists(DpkgStatus) {
		return nil, errNoApt
	}
	out, err := pkgmgr.Run(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package} ${Architecture} ${Version}\n")
	all := pkgmgr.Versions{}
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 4 && f[0] != "config-files" && f[0] != "not-installed" {
			all[f[1]], all[f[1]+":"+f[2]] = f[3], f[3]
		}
	}
	return all, err
}

// Compare implements pkgmgr.Manager.
func (Manager) Compare(a, b string) int { return deb.Compare(a, b) }

// Files implements pkgmgr.Manager.
func (a Manager) Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error) {
	installed, err := a.Versions(ctx)
	var names []string
	for _, one := range changes {
		if installed[one.Name] != "" {
			names = append(names, one.Name)
		}
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	if names, err = withArchitectures(ctx, names); err != nil {
		return nil, err
	}
	out, err := pkgmgr.Run(ctx, "dpkg-query", append([]string{"--listfiles", "--"}, names...)...)
	return pkgmgr.PathSet(out), err
}

// withArchitectures appends ":architecture" to package names, as dpkg needs them. apt omits the host's native
// architecture, even if a package is also installed for another one.
func withArchitectures(ctx context.Context, names []string) (full []string, err error) {
	const format = "--showformat=${db:Status-Status} ${binary:Package}\n"
	out, err := pkgmgr.Run(ctx, "dpkg-query", append([]string{"--show", format, "--"}, names...)...)
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 2 && f[0] != "not-installed" {
			full = append(full, f[1])
		}
	}
	return full, err
}

// Builds implements pkgmgr.Manager.
func (Manager) Builds(context.Context) patch.Builds {
	builds := patch.Builds{}
	for _, b := range parseBinaries(disk.ReadText(DpkgStatus)) {
		builds[b.name] = b.origin()
	}
	return builds
}

// FilesByPackage implements pkgmgr.Manager. It does not tell the architectures of a package apart.
func (Manager) FilesByPackage(_ context.Context, names []string) (map[string]map[string]bool, error) {
	files := map[string]map[string]bool{}
	for name, list := range ControlFiles(names, "list") {
		files[name] = pkgmgr.PathSet(list)
	}
	return files, nil
}

// ControlFiles returns the text of a file in dpkg's database, such as "postinst", for each of the named packages that has one.
func ControlFiles(names []string, kind string) map[string]string {
	texts := map[string]string{}
	files, _ := filepath.Glob("/var/lib/dpkg/info/*." + kind) // the pattern is valid
	for _, file := range files {
		owner := system.BareName(strings.TrimSuffix(filepath.Base(file), "."+kind))
		for _, name := range names {
			if system.BareName(name) == owner {
				texts[name] += disk.ReadText(file) + "\n"
			}
		}
	}
	return texts
}
