package unit

import (
	"context"
	"io/fs"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/child"
)

// Execution holds the settings of systemd.exec(5) that a unit's processes get, apart from their variables and sandbox.
type Execution struct {
	User, Group string   // names or numbers; "" if the unit sets none
	Groups      []string // of SupplementaryGroups=
	DynamicUser bool

	Umask   *int
	Rlimits map[string]unix.Rlimit // by the names of child.Resources

	// RuntimeDirs are the directories of RuntimeDirectory= that a stop removes.
	RuntimeDirs []string
	RuntimeMode fs.FileMode

	Credentials Credentials
	Args        []string // the words of its ExecStart= lines
}

// Execution asks systemd for the settings of the unit's next start.
func (u Unit) Execution(ctx context.Context) (Execution, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.properties(ctx, u.Name) // an older systemd refuses a question for a single property that it lacks
	if err != nil {
		return Execution{}, err
	}
	e := Execution{
		User:        p.text("User"),
		Group:       p.text("Group"),
		Groups:      get[[]string](p, "SupplementaryGroups"),
		DynamicUser: p.flag("DynamicUser"),
		Rlimits:     map[string]unix.Rlimit{},
		RuntimeMode: fs.FileMode(get[uint32](p, "RuntimeDirectoryMode")).Perm(),
		Credentials: p.credentials(),
	}
	if umask, has := p["UMask"].(uint32); has {
		e.Umask = new(int(umask))
	}
	for name := range child.Resources {
		key := "Limit" + strings.ToUpper(name)
		if hard, has := p[key].(uint64); has {
			e.Rlimits[name] = unix.Rlimit{Cur: get[uint64](p, key+"Soft"), Max: hard}
		}
	}
	if p.text("RuntimeDirectoryPreserve") != "yes" {
		for _, name := range get[[]string](p, "RuntimeDirectory") {
			e.RuntimeDirs = append(e.RuntimeDirs, "/run/"+name)
		}
	}
	for _, row := range p.rows("ExecStart") {
		e.Args = append(e.Args, field[[]string](row, 1)...)
	}
	return e, nil
}
