package unit

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/internal/os/proc"
)

// Environment holds the sources of a unit's environment, as systemd.exec(5) lists them. A later source overrides an
// earlier one.
type Environment struct {
	// Variables are those of the manager, of the unit's directories, of PassEnvironment= and of Environment=.
	Variables []string
	Files     []EnvironmentFile
	// Unset holds the names and assignments of UnsetEnvironment=, which is applied last.
	Unset []string
}

// EnvironmentFile is one value of EnvironmentFile=.
type EnvironmentFile struct {
	Pattern  string // an absolute path, which may have wildcards
	Optional bool   // it has the prefix "-"
}

// directories are the settings for which systemd creates directories, and names them in a variable.
var directories = []struct{ setting, variable, parent string }{
	{"RuntimeDirectory", "RUNTIME_DIRECTORY", "/run"},
	{"StateDirectory", "STATE_DIRECTORY", "/var/lib"},
	{"CacheDirectory", "CACHE_DIRECTORY", "/var/cache"},
	{"LogsDirectory", "LOGS_DIRECTORY", "/var/log"},
	{"ConfigurationDirectory", "CONFIGURATION_DIRECTORY", "/etc"},
}

// Environment asks systemd for the environment of the unit's next start. It leaves out the variables that describe
// one invocation, such as NOTIFY_SOCKET and CREDENTIALS_DIRECTORY, and those of PAM.
func (u Unit) Environment(ctx context.Context) (e Environment, err error) {
	ctx, b, end := u.session(ctx)
	defer end()
	keys := []string{"PassEnvironment", "Environment", "EnvironmentFiles", "UnsetEnvironment"}
	for _, d := range directories {
		keys = append(keys, d.setting)
	}
	p, err := b.single(ctx, u.Name, ofService, keys...)
	if err != nil {
		return e, err
	}
	if e.Variables, err = b.managerList(ctx, "Environment"); err != nil { // as from DefaultEnvironment=
		return e, err
	}
	for _, d := range directories {
		var paths []string
		for _, name := range get[[]string](p, d.setting) {
			paths = append(paths, d.parent+"/"+name)
		}
		if len(paths) > 0 {
			e.Variables = append(e.Variables, d.variable+"="+strings.Join(paths, ":"))
		}
	}
	for _, name := range get[[]string](p, "PassEnvironment") {
		if value := proc.Variable(1, name); value != "" {
			e.Variables = append(e.Variables, name+"="+value)
		}
	}
	e.Variables = append(e.Variables, get[[]string](p, "Environment")...)
	for _, row := range p.rows("EnvironmentFiles") {
		e.Files = append(e.Files, EnvironmentFile{Pattern: field[string](row, 0), Optional: field[bool](row, 1)})
	}
	e.Unset = get[[]string](p, "UnsetEnvironment")
	return e, nil
}
