package unit

import (
	"context"
	"fmt"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
)

// Command is how a unit starts its service.
type Command struct {
	Unit     string
	MainPID  int      // 0 if it does not run
	Args     []string // the words of the last ExecStart=, with $VARIABLES not expanded
	Env      []string // of Environment=
	EnvFiles []string // these files may be missing, and their names may be glob patterns
	Dir      string
}

// Command asks systemd how the unit starts its service.
func (u Unit) Command(ctx context.Context) (Command, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	return b.command(ctx, u.Name)
}

func (b *bus) command(ctx context.Context, name string) (Command, error) {
	p, err := b.single(ctx, name, ofService, "MainPID", "ExecStart", "Environment", "EnvironmentFiles", "WorkingDirectory")
	if err != nil {
		return Command{}, err
	}
	c := Command{Unit: name, MainPID: int(get[uint32](p, "MainPID")), Env: get[[]string](p, "Environment"), Dir: p.text("WorkingDirectory")}
	for _, row := range p.rows("ExecStart") {
		c.Args = field[[]string](row, 1)
	}
	for _, row := range p.rows("EnvironmentFiles") {
		c.EnvFiles = append(c.EnvFiles, field[string](row, 0))
	}
	return c, nil
}

// Running returns the Command of every systemd service that has a process.
func Running(ctx context.Context) (all []Command, err error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	var units []systemd.UnitStatus
	err = b.call(ctx, func(c *systemd.Conn) (err error) {
		units, err = c.ListUnitsByPatternsContext(ctx, []string{"running"}, []string{"*.service"})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the running units: %w", err)
	}
	for _, one := range units {
		c, err := b.command(ctx, one.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}
