package postgresql

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// shippedMajor is the major version of the recipes' files.
const shippedMajor = "15"

func debianProgram(major string) string { return "/usr/lib/postgresql/" + major + "/bin/postgres" }

func runs(p recipe.Process, programs ...string) bool {
	return len(p.Args) > 0 && slices.Contains(programs, filepath.Base(p.Args[0]))
}

func starts(l recipe.Launch) bool {
	return runs(l.Next, "postgres", "postmaster", "pg_ctl", "pg_ctlcluster") || runs(l.Running, "postgres", "postmaster")
}

// option returns the value of an option that may also be joined to its name, as in -D/srv/data.
func option(p recipe.Process, short, long string) string {
	value := p.Flag(short, long)
	for _, arg := range p.Args {
		if joined, found := strings.CutPrefix(arg, short); found && joined != "" {
			value = joined
		}
	}
	return value
}

// layout holds the files with which a unit starts its server. Each may be "".
type layout struct{ program, configDir, configFile string }

var debianCluster = lazyregexp.New(` (\d+(?:\.\d+)?)[-/ ](\S+) `)

func layoutOf(l recipe.Launch) layout {
	if m := debianCluster.FindStringSubmatch(strings.Join(l.Next.Args, " ") + " "); runs(l.Next, "pg_ctlcluster") && m != nil {
		return layout{program: debianProgram(m[1]), configDir: filepath.Join("/etc/postgresql", m[1], m[2])}
	}
	p := l.Next
	if !runs(p, "postgres", "postmaster", "pg_ctl") {
		p = l.Running
	}
	if !runs(p, "postgres", "postmaster", "pg_ctl") {
		return layout{}
	}
	absolute := func(path string) string {
		if path == "" || filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(l.Next.Dir, path)
	}
	found := layout{configDir: absolute(cmp.Or(option(p, "-D", "--pgdata"), l.Next.Getenv("PGDATA"), p.Getenv("PGDATA")))}
	if filepath.IsAbs(p.Args[0]) {
		found.program = filepath.Join(filepath.Dir(p.Args[0]), "postgres")
	}
	for _, arg := range p.Args {
		if m := configFileOption.FindStringSubmatch(arg); m != nil {
			found.configFile = absolute(m[1])
		}
	}
	return found
}

var configFileOption = lazyregexp.New(`config[_-]file=(\S+)`)

// runByPatroni reports whether Patroni runs on the host and has taken over a unit's server.
func runByPatroni(l recipe.Launch, units []recipe.Launch) bool {
	_, err := os.Stat(filepath.Join(l.Running.Dir, "patroni.dynamic.json"))
	return err == nil && slices.ContainsFunc(units, func(other recipe.Launch) bool {
		return slices.ContainsFunc(other.Running.Args, func(arg string) bool { return filepath.Base(arg) == "patroni" })
	})
}

func adapt(recipe string, l recipe.Launch) string {
	if info, err := os.Stat(fmt.Sprint("/proc/", l.Running.PID)); err == nil {
		if owner, err := user.LookupId(fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)); err == nil && owner.Uid != "0" {
			recipe = strings.Replace(recipe, "\nuser: postgres\n", "\nuser: "+owner.Username+"\n", 1)
		}
	}
	return AdaptFiles(recipe, layoutOf(l).program, l.Running.Dir)
}

var (
	majorInPath = lazyregexp.New(`(\d\d)[^/]*/bin/postgres$`)
	filesBlock  = lazyregexp.New(`(?m)^files:\n(?:  .*\n)*`)
)

// AdaptFiles rewrites the version and the files of a recipe for a server's program and data directory.
func AdaptFiles(recipe, program, dataDir string) string {
	text, _ := os.ReadFile(filepath.Join(dataDir, "PG_VERSION")) // only root and the owner may
	major := strings.TrimSpace(string(text))
	if m := majorInPath.FindStringSubmatch(program); major == "" && m != nil {
		major = m[1]
	}
	if major != "" && major != shippedMajor {
		recipe = regexp.MustCompile(`(?m)^version: .*`).ReplaceAllLiteralString(recipe, "version: "+major+".0")
		recipe = regexp.MustCompile(`(postgresql[/-]|postgresql-client-|PostgreSQL |from: )`+shippedMajor).ReplaceAllString(recipe, "${1}"+major)
	}
	prefix := filepath.Dir(filepath.Dir(program))
	switch {
	case program == "" || program == debianProgram(major):
		return recipe
	case slices.Contains([]string{"/", "/usr", "/usr/local"}, prefix):
		return filesBlock.ReplaceAllLiteralString(recipe, "files:\n  # Add the other programs, and PostgreSQL's lib and share directories.\n  "+program+": dist/bin/postgres\n")
	}
	return filesBlock.ReplaceAllLiteralString(recipe, "files:\n  "+prefix+": dist\n")
}
