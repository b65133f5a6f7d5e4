package apt

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Policy is what `apt-cache policy` says about one package.
type Policy struct {
	Installed, Candidate string
	builds               []build  // newest first
	Offered              []string // the versions that a source has, newest first
}

// build is a version in one source.
type build struct {
	version, source string
	phased          bool // it is released to a share of all machines
	halted          bool // its phasing is at 0%
}

var (
	policyVersion = lazyregexp.New(`^ (?:\*\*\*|   ) (\S+) -?\d+`)
	policySource  = lazyregexp.New(`^ {6,}-?\d+ (.*)`)
)

// ReadPolicies returns the policies of packages, by apt's names for them.
func ReadPolicies(ctx context.Context, options, names []string) (map[string]Policy, error) {
	out, err := runUnbarred(ctx, "apt-cache", slices.Concat(options, samePhase, []string{"policy", "--"}, names)...)
	all := map[string]Policy{}
	var name, version string
	var phased, halted bool
	for line := range strings.SplitSeq(out, "\n") {
		if !strings.HasPrefix(line, " ") {
			name = strings.TrimSuffix(line, ":")
			continue
		}
		p := all[name]
		if value, ok := strings.CutPrefix(line, "  Installed: "); ok {
			p.Installed = strings.TrimPrefix(value, "(none)")
		} else if value, ok := strings.CutPrefix(line, "  Candidate: "); ok {
			p.Candidate = strings.TrimPrefix(value, "(none)")
		} else if m := policyVersion.FindStringSubmatch(line); m != nil {
			version = m[1]
			phased = strings.Contains(line, "(phased ")
			halted = strings.Contains(line, "(phased 0%)")
		} else if m := policySource.FindStringSubmatch(line); m != nil && !strings.HasPrefix(m[1], "/") { // a path is dpkg's status
			p.Offered = append(p.Offered, version)
			p.builds = append(p.builds, build{version, m[1], phased, halted})
		}
		all[name] = p
	}
	return all, err
}

// ReadOffers returns what apt's sources offer for the installed packages. isFix selects the sources of security updates.
func ReadOffers(ctx context.Context, options []string, isFix func(source string) bool) (pkgmgr.Offers, error) {
	o := pkgmgr.Offers{Compare: deb.Compare, Installed: pkgmgr.Versions{}, Candidates: pkgmgr.Versions{}, Fixes: map[string][]string{},
		Phased: map[string]bool{}}
	installed, err := pkgmgr.Installed(ctx, Manager{})
	if err != nil {
		return o, err
	}
	policies, err := ReadPolicies(ctx, options, slices.Sorted(maps.Keys(installed)))
	for name, p := range policies {
		o.Installed[name] = p.Installed
		if p.Candidate != p.Installed {
			o.Candidates[name] = p.Candidate
			o.Phased[name] = p.isPhased()
		}
		for _, build := range p.builds {
			if isFix(build.source) && deb.Compare(build.version, p.Installed) > 0 {
				o.Fixes[name] = append(o.Fixes[name], build.version)
			}
		}
	}
	return o, err
}

var (
	sourceRelease   = lazyregexp.New(`(?m)^ *-?\d+ (.*)\n +release (.*)`)
	SecurityRelease = lazyregexp.New(`(?i)\b[anl]=([^,]*[-/])?security\b`) // in the suite, the codename or the label
	releaseCodename = lazyregexp.New(`\bo=(\w+),.*\bn=([a-z]+)`)
)

// securitySources returns apt's security archives. own is false if all are for other releases of the host's distribution.
func securitySources(ctx context.Context) (sources []string, own bool, err error) {
	out, err := pkgmgr.Run(ctx, "apt-cache", "policy")
	id, codename := pkgmgr.OSRelease("ID"), pkgmgr.OSRelease("VERSION_CODENAME")
	for _, m := range sourceRelease.FindAllStringSubmatch(out, -1) {
		if SecurityRelease.MatchString(m[2]) {
			sources = append(sources, m[1])
			release := releaseCodename.FindStringSubmatch(m[2])
			own = own || release == nil || !strings.EqualFold(release[1], id) || release[2] == codename
		}
	}
	return sources, own, err
}
