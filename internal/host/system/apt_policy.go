package system

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// aptPolicy is what `apt-cache policy` says about one package.
type aptPolicy struct {
	installed, candidate string
	builds               []aptBuild // those above the installed version, newest first
	offered              []string   // the versions that a source has, newest first
}

// aptBuild is a version in one source.
type aptBuild struct{ version, source string }

var (
	policyVersion = regexp.MustCompile(`^ (?:\*\*\*|   ) (\S+) -?\d+`)
	policySource  = regexp.MustCompile(`^ {6,}-?\d+ (.*)`)
)

// readPolicies returns the policies of packages, by apt's names for them.
func readPolicies(ctx context.Context, options, names []string) (map[string]aptPolicy, error) {
	out, err := run(ctx, "apt-cache", slices.Concat(options, samePhase, []string{"policy", "--"}, names)...)
	all := map[string]aptPolicy{}
	var name, version string
	for line := range strings.SplitSeq(out, "\n") {
		if !strings.HasPrefix(line, " ") {
			name = strings.TrimSuffix(line, ":")
			continue
		}
		p := all[name]
		if value, ok := strings.CutPrefix(line, "  Installed: "); ok {
			p.installed = strings.TrimPrefix(value, "(none)")
		} else if value, ok := strings.CutPrefix(line, "  Candidate: "); ok {
			p.candidate = strings.TrimPrefix(value, "(none)")
		} else if m := policyVersion.FindStringSubmatch(line); m != nil {
			version = m[1]
		} else if m := policySource.FindStringSubmatch(line); m != nil && !strings.HasPrefix(m[1], "/") { // a path is dpkg's status
			p.offered = append(p.offered, version)
			if deb.Compare(version, p.installed) > 0 {
				p.builds = append(p.builds, aptBuild{version, m[1]})
			}
		}
		all[name] = p
	}
	return all, err
}

// readOffers returns what apt's sources offer for the installed packages. isFix selects the sources of security updates.
func readOffers(ctx context.Context, options []string, isFix func(source string) bool) (offers, error) {
	o := offers{compare: deb.Compare, installed: versions{}, candidates: versions{}, fixes: map[string][]string{}}
	installed, err := Installed(ctx, apt{})
	if err != nil {
		return o, err
	}
	policies, err := readPolicies(ctx, options, slices.Sorted(maps.Keys(installed)))
	for name, p := range policies {
		o.installed[name] = p.installed
		if p.candidate != p.installed {
			o.candidates[name] = p.candidate
		}
		for _, build := range p.builds {
			if isFix(build.source) {
				o.fixes[name] = append(o.fixes[name], build.version)
			}
		}
	}
	return o, err
}

var (
	sourceRelease   = regexp.MustCompile(`(?m)^ *-?\d+ (.*)\n +release (.*)`)
	securityRelease = regexp.MustCompile(`(?i)\b[anl]=([^,]*[-/])?security\b`) // in the suite, the codename or the label
	releaseCodename = regexp.MustCompile(`\bo=(\w+),.*\bn=([a-z]+)`)
)

// securitySources returns apt's security archives. own is false if all are for other releases of the host's distribution.
func securitySources(ctx context.Context) (sources []string, own bool, err error) {
	out, err := run(ctx, "apt-cache", "policy")
	id, codename := osRelease("ID"), osRelease("VERSION_CODENAME")
	for _, m := range sourceRelease.FindAllStringSubmatch(out, -1) {
		if securityRelease.MatchString(m[2]) {
			sources = append(sources, m[1])
			release := releaseCodename.FindStringSubmatch(m[2])
			own = own || release == nil || !strings.EqualFold(release[1], id) || release[2] == codename
		}
	}
	return sources, own, err
}
