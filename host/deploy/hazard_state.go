package deploy

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/text/natural"
)

// This file finds data, logs and configuration that no process has open. An upgrade replaces an adopted
// directory with the one in the package, so the service would lose such files.

func pattern(text string) func(path string) bool {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("(?i)" + text) })
	return func(path string) bool { return compiled().MatchString(path) }
}

var (
	isCode          = pattern(`\.(so(\.[0-9.]+)?|a|bc|jar|war|class|beam|py[cio]?|[cm]?js|ts|node|rb|p[lm]|php|lua|sh|dll|wasm)$`)
	isDocument      = pattern(`/(readme|licen[cs]es?|notice|copying|changelog|changes|news|authors|docs?|man)([-._][^/]*)?(/|$)|\.(md|rst)$`)
	isConfiguration = pattern(`/(conf|config|configs|conf\.d|etc)$|\.(conf|cfg|ini|toml|ya?ml|properties|env)$|/(config|settings)\.(json|xml)$`)
	isStateDir      = pattern(`/(data|db|logs?|tmp|temp|run|var|wal|work|state|storage|spool|uploads|backups?)$`)
	isStateFile     = pattern(`\.(db|sqlite3?|[lmr]db|aof|wal|pid|log(\.[0-9]+)?(\.gz)?)$|-(wal|shm|journal)$|/(\.env|nohup\.out)$`)
)

// NamesState reports whether a file's name suggests data, logs or configuration.
func NamesState(path string) bool {
	return isStateDir(path) || isStateFile(path) || isConfiguration(path)
}

// installTime is the longest time that one installation is assumed to take to write its files.
const installTime = 10 * time.Minute

// hazardSurvey holds the facts about a whole directory that the rules need.
type hazardSurvey struct {
	Adoptee
	place
	code      map[string]bool // programs and the distribution's files, and the directories above them
	shipped   map[string]bool // the keys of the map code that the package or the distribution provides
	filled    map[string]bool // directories that are not empty
	named     map[string]int  // files that a process names on its command line or reads, with that process's ID
	installed time.Time       // time of the newest program or packaged file
	writable  func(fs.FileInfo) bool
}

func (s Adoptee) survey(p place, uses []use) hazardSurvey {
	v := hazardSurvey{Adoptee: s, place: p, code: map[string]bool{}, shipped: map[string]bool{}, filled: map[string]bool{}, named: map[string]int{}, writable: writableBy(s.User)}
	for path, info := range p.files {
		v.filled[filepath.Dir(path)] = true
		_, packaged := s.Package[path]
		code := s.Distributed[path] || info.Mode().IsRegular() && (isCode(path) || info.Mode()&0o111 != 0 && isProgram(p.file(path)))
		for at := path; code && at != "/"; at = filepath.Dir(at) {
			v.code[at], v.shipped[at] = true, v.shipped[at] || packaged || s.Distributed[path]
		}
		if (code || packaged) && info.Mode().IsRegular() && info.ModTime().After(v.installed) {
			v.installed = info.ModTime()
		}
	}
	for _, u := range uses {
		if u.Kind == proc.Argument || u.Kind == proc.Open {
			v.named[u.path] = u.PID
		}
	}
	return v
}

// state finds the data, logs and configuration in an adopted directory.
func (s Adoptee) state(p place, uses []use) (found []finding) {
	v := s.survey(p, uses)
	for _, path := range p.order[1:] {
		if len(found) > 0 && tree.Within(path, found[len(found)-1].path) {
			continue
		}
		if why := v.judge(path); why != "" {
			found = append(found, finding{path: path, why: why})
		}
	}
	return found
}

// judge returns why a file looks specific to this host, or "".
func (v hazardSurvey) judge(path string) string {
	entry, _, _ := strings.Cut(path[len(v.path)+1:], "/")
	info, top := v.files[path], v.path+"/"+entry
	_, packaged := v.Package[path]
	switch {
	case info.Mode()&fs.ModeSymlink != 0:
		return ""
	case v.writable(info) && !v.writable(v.files[v.path]):
		return "is writable for the user " + v.User + ", who could not write to it in a package's tree"
	case path == top && !v.shipped[path] && (info.IsDir() && isStateDir(path) || isStateFile(path)):
		return "has a name that suggests data or logs (if it holds neither, list it in the files field too)"
	case v.code[path] || isDocument(path[len(v.path):]):
		return ""
	case !packaged:
		return v.judgeLacking(path, top, info)
	case info.Mode().IsRegular() && isConfiguration(top) && v.Package.differs(path, v.file(path)):
		return "looks like configuration, and an upgrade would replace it with a different file from the package"
	}
	return ""
}

// judgeLacking is like judge, for a file that is not in the package. top is the direct child of the adopted
// directory that contains the file.
func (v hazardSurvey) judgeLacking(path, top string, info fs.FileInfo) string {
	const lacking = " and is not in the package, so an upgrade would remove it (if it is part of the installed version, adopt with a package that has it)"
	switch {
	case v.named[path] != 0:
		return "is used by " + describe(v.named[path]) + lacking
	case isStateFile(path) || isStateDir(top) || isConfiguration(top) || info.IsDir() && isStateDir(path) && !v.filled[path] || isDatabase(v.file(path), info):
		return "looks like data or configuration" + lacking
	case info.Mode().IsRegular() && info.ModTime().After(v.installed.Add(installTime)):
		return "was written after the installation" + lacking
	case v.SameVersion || path == top && !strings.HasSuffix(path, "-info"): // the suffix exempts Python's NAME-VERSION.dist-info
		return "is not a program" + lacking
	}
	return ""
}

func isProgram(file string) bool {
	start := head(file, 4)
	return start == "\x7fELF" || strings.HasPrefix(start, "#!")
}

func isDatabase(file string, info fs.FileInfo) bool {
	const magic = "SQLite format 3\x00"
	return info.Mode().IsRegular() && head(file, len(magic)) == magic
}

// head returns the first bytes of a file, or "" if it cannot be read. Copying the file reports that error
// later.
func head(file string, size int) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	start := make([]byte, size)
	n, _ := f.Read(start)
	return string(start[:n])
}

// writableBy returns a function that reports whether a file's mode lets the user write to it. Modes give no
// evidence for root, who can write anything.
func writableBy(name string) func(fs.FileInfo) bool {
	u, err := user.Lookup(name)
	if err != nil {
		u, err = user.LookupId(name)
	}
	if err != nil || u.Uid == "0" {
		return func(fs.FileInfo) bool { return false }
	}
	groups, _ := u.GroupIds() // on an error, only the permission bits for owner and others are used
	return func(info fs.FileInfo) bool {
		stat, bit := info.Sys().(*syscall.Stat_t), fs.FileMode(0o002)
		if strconv.Itoa(int(stat.Uid)) == u.Uid {
			bit = 0o200
		} else if slices.Contains(groups, strconv.Itoa(int(stat.Gid))) {
			bit = 0o020
		}
		return info.Mode()&bit != 0
	}
}

// dropped returns a note on the files that an upgrade to the package would remove.
func (s Adoptee) dropped(p place) []string {
	var lacking []string
	for _, path := range p.order {
		if _, packaged := s.Package[path]; !packaged && !s.Distributed[path] && p.files[path].Mode().IsRegular() {
			lacking = append(lacking, s.Root+path)
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("warning: an upgrade to this package removes %s: if the service needs any of these files, add them to the package", natural.List(lacking, 5))}
}
