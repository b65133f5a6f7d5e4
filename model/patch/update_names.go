package patch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

const architectures = `(?:amd64|arm64|armhf|i386|ia32|loong64|riscv64)`

// wrappers lists the sources that only sign or name the build of another source. The first match counts.
var wrappers = []struct {
	name   *lazyregexp.Regexp
	source string
}{
	{lazyregexp.New(`^linux-(?:signed|meta|latest|restricted-modules|restricted-signatures)(-.+?)??(?:-` + architectures + `)?$`), "linux$1"},
	{lazyregexp.New(`^(?:grub-efi-\w+-signed|grub2-signed|grub2-unsigned)$`), "grub2"},
	{lazyregexp.New(`^shim-helpers-\w+-signed$`), "shim"},
	{lazyregexp.New(`^fwupd(?:-\w+)?-signed$`), "fwupd-efi"},
	{lazyregexp.New(`^systemd-boot-efi-\w+-signed$`), "systemd"},
	{lazyregexp.New(`^proxmox-kernel-signed(-.+)$`), "proxmox-kernel$1"},
	{lazyregexp.New(`^(.+?)(?:-` + architectures + `)?-signed(?:-` + architectures + `)?$`), "$1"},
}

// CanonicalName returns the name that an advisory has for a source package, such as linux for linux-signed-amd64.
func CanonicalName(source string) string {
	if !strings.Contains(source, "signed") && !strings.HasPrefix(source, "linux-") {
		return source
	}
	for _, w := range wrappers {
		if w.name.MatchString(source) {
			return w.name.ReplaceAllString(source, w.source)
		}
	}
	return source
}

// NameMeans reports whether a name stands for a binary: it is the binary's own, or that of its source.
func NameMeans(name, binary string, sources map[string]string) bool {
	return name == binary || name == bare(binary) || CanonicalName(name) == SourceOf(binary, sources)
}

func bare(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

var rebuild = lazyregexp.New(`\+b\d+$`)

// WithoutRebuild returns a binary's version without the suffix of a rebuild from unchanged source, as in 1.2-3+b1.
func WithoutRebuild(version string) string {
	if !strings.Contains(version, "+b") {
		return version
	}
	return rebuild.ReplaceAllString(version, "")
}

// Builds holds the origin of binaries, by their names.
type Builds map[string]model.Build

// Sources returns the source of each binary.
func (b Builds) Sources() map[string]string {
	sources := make(map[string]string, len(b))
	for name, build := range b {
		sources[name] = build.Source
	}
	return sources
}

// WithheldNames names the changes that a list keeps out: all binaries of each update that it names.
func WithheldNames(changes []model.PackageChange, list []model.PackageVersion, sources map[string]string) []string {
	return Builds{}.Withheld(changes, list, sources)
}

// Withheld is like the function Withheld, and also knows the sources and source versions that b has for the changes.
func (b Builds) Withheld(changes []model.PackageChange, list []model.PackageVersion, sources map[string]string) (names []string) {
	sourceOf := func(name string) string { return cmp.Or(b[name].Source, SourceOf(name, sources)) }
	changing := map[string]string{}
	for _, one := range changes {
		changing[one.Name] = sourceOf(one.Name)
	}
	entries := map[string][]model.PackageVersion{} // by source
	for _, entry := range WithFlavours(list, changing) {
		for _, source := range []string{CanonicalName(entry.Source), sourceOf(entry.Package)} {
			entries[source] = append(entries[source], entry)
		}
	}
	matched := map[string]bool{} // by source
	for _, one := range changes {
		covers := func(entry model.PackageVersion) bool {
			return VersionCovers(entry, one.To) || VersionCovers(entry, WithoutRebuild(one.To)) || VersionCovers(entry, b[one.Name].Version)
		}
		source, former := sourceOf(one.Name), SourceOf(one.Name, sources) // a binary can move to another source
		if slices.ContainsFunc(entries[source], covers) || slices.ContainsFunc(entries[former], covers) {
			matched[source] = true
		}
	}
	for _, one := range changes {
		if matched[sourceOf(one.Name)] {
			names = append(names, one.Name)
		}
	}
	return names
}
