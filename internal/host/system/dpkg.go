package system

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model"
)

func (apt) versions(ctx context.Context) (versions, error) {
	if !exists(dpkgStatus) {
		return nil, errNoApt
	}
	out, err := run(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package} ${Architecture} ${Version}\n")
	all := versions{}
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 4 && f[0] != "config-files" && f[0] != "not-installed" {
			all[f[1]], all[f[1]+":"+f[2]] = f[3], f[3]
		}
	}
	return all, err
}

func (apt) compare(a, b string) int { return deb.Compare(a, b) }

func (a apt) Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error) {
	installed, err := a.versions(ctx)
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
	out, err := run(ctx, "dpkg-query", append([]string{"--listfiles", "--"}, names...)...)
	return pathSet(out), err
}

// withArchitectures appends ":architecture" to package names, as dpkg needs them. apt omits the host's native
// architecture, even if a package is also installed for another one.
func withArchitectures(ctx context.Context, names []string) (full []string, err error) {
	out, err := run(ctx, "dpkg-query", append([]string{"--show", "--showformat=${db:Status-Status} ${binary:Package}\n", "--"}, names...)...)
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 2 && f[0] != "not-installed" {
			full = append(full, f[1])
		}
	}
	return full, err
}
