package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// AppArmor identifies a file by its real path, which changes when the file moves into a tree.

// profile holds the header of an AppArmor profile.
type profile struct {
	file, name string
	attachment *regexp.Regexp // nil if it has none
	prepared   bool           // the profile's file already has rules for paths in the trees
}

var profileHead = lazyregexp.New(`(?m)^[ \t]*(?:profile[ \t]+"?([^\s"]+)"?(?:[ \t]+"?([/@][^\s"]+)"?)?|"?(/[^\s"]+)"?)(?:[ \t]+\w*[ \t]*=?[ \t]*\(.*\))?[ \t]*\{[ \t]*(?:#.*)?$`)

// profiles returns the profiles in /etc/apparmor.d that are not disabled.
func (s Adoptee) profiles() (all []profile) {
	dir := s.Root + "/etc/apparmor.d/"
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		text, _ := os.ReadFile(dir + e.Name()) // directories hold only includes
		if _, err := os.Lstat(dir + "disable/" + e.Name()); err == nil {
			continue
		}
		for _, head := range profileHead.FindAllStringSubmatch(string(text), -1) {
			p := profile{file: dir + e.Name(), name: head[1] + head[3], prepared: strings.Contains(string(text), filepath.Base(filepath.Dir(s.Trees)))}
			if p.attachment = glob(p.name); head[2] != "" {
				p.attachment = glob(head[2])
			}
			all = append(all, p)
		}
	}
	return all
}

// glob converts an AppArmor path pattern to a regular expression. It returns nil for a pattern with a
// variable. Such a profile is found through the label of a running process instead.
func glob(text string) *regexp.Regexp {
	if !strings.HasPrefix(text, "/") || strings.Contains(text, "@{") {
		return nil
	}
	re, _ := regexp.Compile("^" + strings.NewReplacer("**", ".*", "*", "[^/]*", "?", "[^/]", "{", "(", "}", ")", ",", "|", ".", `\.`, "+", `\+`).Replace(text) + "$")
	return re
}

// label returns the name of the profile that confines a process.
func (s Adoptee) label(pid int) string {
	raw, _ := os.ReadFile(s.Root + procFile(pid, "attr/apparmor/current"))
	name, _, _ := strings.Cut(strings.TrimSpace(string(raw)), " (")
	return name
}

// confinement finds the programs whose AppArmor profile would no longer apply, or would deny their new path.
// If AppArmor is disabled, it returns warnings instead of findings.
func (s Adoptee) confinement(p place, profiles []profile, uses []use) (found []finding, warnings []string) {
	root, _ := filepath.EvalSymlinks(s.Root + "/")
	enabled := strings.HasPrefix(head(s.Root+"/sys/module/apparmor/parameters/enabled", 1), "Y")
	for _, profile := range profiles {
		at := slices.IndexFunc(p.order, func(path string) bool {
			mode := p.files[path].Mode()
			attached := mode.IsRegular() && mode&0o111 != 0 && profile.attachment != nil &&
				profile.attachment.MatchString(filepath.Join("/", strings.TrimPrefix(p.file(path), root)))
			return attached && !profile.attachment.MatchString(s.Trees+"/0"+path)
		})
		path := ""
		if at >= 0 {
			path = p.order[at]
		} else if at = slices.IndexFunc(uses, func(u use) bool { return u.Kind != proc.Directory && s.label(u.PID) == profile.name }); at >= 0 && !profile.prepared {
			path = uses[at].path
		} else {
			continue
		}
		f := finding{path: path, why: fmt.Sprintf("is confined by the AppArmor profile in %s, which does not cover its path in a tree", profile.file),
			remedy: fmt.Sprintf("in the profile's attachment and rules write /{,%s/*/}%s, and load it with `apparmor_parser -r %s`", s.Trees[1:], path[1:], profile.file)}
		if enabled {
			found = append(found, f)
		} else {
			warnings = append(warnings, fmt.Sprintf("warning: once AppArmor is on, %s %s: %s", s.Root+path, f.why, f.remedy))
		}
	}
	return found, warnings
}
