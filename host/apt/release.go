package apt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// releaseName matches the suites and codenames that name a release even without a version. A mirror's own names do not.
var releaseName = lazyregexp.New(`^(testing|unstable|experimental|devel|sid|stretch|buster|bullseye|bookworm|trixie|forky|duke|` +
	`bionic|focal|jammy|noble|resolute)\b`)

// isForeign reports whether x belongs to another release of the host's distribution, or of the one that it derives from.
func (x index) isForeign() bool {
	origin := strings.ToLower(x.origin)
	origin = strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(origin, " backports"), "esmapps"), "esm")
	own := pkgmgr.OSRelease(strings.ToUpper(origin) + "_CODENAME")
	if origin == pkgmgr.OSRelease("ID") {
		own = pkgmgr.OSRelease("VERSION_CODENAME")
	}
	number := pkgmgr.OSRelease("VERSION_ID") // Debian's testing and unstable have none, and share their packages
	if own == "" || number == "" || strings.Contains(x.codename+" "+x.suite, own) {
		return false
	}
	otherNumber := x.version != "" && x.codename != "" && !strings.HasPrefix(x.version, number)
	return otherNumber || releaseName.MatchString(cmp.Or(x.codename, x.suite))
}

// foreignPins returns apt's conditions for the other releases, sorted.
func (all indexes) foreignPins() (pins []string) {
	for _, x := range all {
		switch {
		case !x.isForeign():
		case x.codename != "":
			pins = append(pins, "o="+x.origin+",n="+x.codename)
		default:
			pins = append(pins, "o="+x.origin+",a="+x.suite)
		}
	}
	slices.Sort(pins)
	return slices.Compact(pins)
}

// view is apt without the other releases of the distribution. A pin that names a package still selects one of those,
// because apt ranks it above a pin for all packages.
type view struct {
	indexes     indexes
	options     []string
	pins        []string // they outrank the host's own preferences
	preferences string   // a temporary file; empty without pins
}

func (v *view) close() {
	if v.preferences != "" {
		os.Remove(v.preferences) // it only frees space
	}
}

// ownRelease returns the view of an apt with some options. The caller closes it.
func ownRelease(ctx context.Context, options []string) (v *view, err error) {
	v = &view{options: options}
	v.indexes, err = readIndexes(ctx, options)
	pins := v.indexes.foreignPins()
	if err != nil || len(pins) == 0 {
		return v, err
	}
	if err := v.ruleOut(ctx, pins); err != nil {
		v.close()
		return v, fmt.Errorf("keep the other releases of the distribution out: %w", err)
	}
	return v, nil
}

// defaultSource matches a list of APT::Default-Release in `apt-cache policy`.
var defaultSource = lazyregexp.New(`(?m)^ *990 (.*)`)

func refusingPin(packages, pin string) string {
	return fmt.Sprintf("Package: %s\nPin: %s\nPin-Priority: -1\n\n", packages, pin)
}

// addPins puts pins before the host's preferences, because the first one that matches counts.
func (v *view) addPins(ctx context.Context, pins []string) error {
	setting, err := pkgmgr.Run(ctx, "apt-config", "shell", "FILE", "Dir::Etc::preferences/f")
	if err != nil {
		return err
	}
	v.pins = append(v.pins, pins...)
	text := []byte(strings.Join(v.pins, "") + disk.ReadText(strings.Trim(strings.TrimPrefix(setting, "FILE="), "'\n")))
	if v.preferences != "" {
		return os.WriteFile(v.preferences, text, 0o600)
	}
	f, err := os.CreateTemp("", "theseus-preferences")
	if err != nil {
		return err
	}
	v.preferences = f.Name()
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	v.options = slices.Concat(v.options, []string{"-o", "Dir::Etc::preferences=" + v.preferences})
	return nil
}

// ruleOut keeps the releases out that match some of apt's conditions.
func (v *view) ruleOut(ctx context.Context, releases []string) error {
	var pins []string
	for _, release := range releases {
		pins = append(pins, refusingPin("*", "release "+release))
	}
	if err := v.addPins(ctx, pins); err != nil {
		return err
	}
	out, err := pkgmgr.Run(ctx, "apt-cache", slices.Concat(v.options, []string{"policy"})...)
	if slices.ContainsFunc(defaultSource.FindAllStringSubmatch(out, -1), func(m []string) bool { return v.indexes[m[1]].isForeign() }) {
		v.options = append(v.options, "-o", "APT::Default-Release=") // it outranks the pins, and "stable" moves on to the next release
	}
	return err
}

// offers is ReadOffers for the host's own lists. security holds the addresses of the security archives.
func (v *view) offers(ctx context.Context, security []string) (pkgmgr.Offers, error) {
	own := lists.Without(security, func(source string) bool { return v.indexes[source].isForeign() })
	o, err := ReadOffers(ctx, v.options, func(source string) bool { return slices.Contains(own, source) })
	if err != nil || v.preferences == "" {
		return o, err
	}
	mixed, err := ReadOffers(ctx, nil, func(source string) bool { return slices.Contains(security, source) })
	o.Foreign = map[string]model.PackageChange{}
	for name, version := range mixed.Candidates {
		if version != o.Candidates[name] {
			o.Foreign[name] = model.PackageChange{Name: name, From: o.Installed[name], To: version, LeftOut: system.LeftOutForeign,
				Security: len(mixed.Fixes[name]) > len(o.Fixes[name])}
		}
	}
	return o, err
}

// releaseWarnings reports the sources of other releases.
func releaseWarnings(ctx context.Context) (warnings []string) {
	all, _ := readIndexes(ctx, nil) // the freeze reports an apt that fails
	for _, x := range all {
		if x.isForeign() {
			release, _, _ := strings.Cut(cmp.Or(x.codename, x.suite), "-")
			warnings = append(warnings, "updates from "+release+", another release of the distribution, are left out unless a pin names "+
				"their package: check "+x.entry)
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}
