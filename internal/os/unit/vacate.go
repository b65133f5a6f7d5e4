package unit

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// Vacate moves the processes that an ended transient unit has left behind to a scope of their own, and waits until
// systemd has forgotten the unit. Until then its name cannot be used again.
func (u Unit) Vacate(ctx context.Context) error {
	ctx, b, end := u.session(ctx)
	defer end()
	for {
		p, err := b.properties(ctx, u.Name)
		if err != nil || !p.flag("Transient") || !p.stopped() {
			return err
		}
		var pids []uint32
		for _, pid := range p.processes() {
			pids = append(pids, uint32(pid))
		}
		if len(pids) > 0 {
			err = b.call(ctx, func(c *systemd.Conn) error { // it fails if a process has just ended
				name := fmt.Sprintf("%s-left-%d.scope", strings.TrimSuffix(u.Name, ".service"), time.Now().UnixMilli())
				settings := []systemd.Property{systemd.PropPids(pids...), systemd.PropDescription("Processes started by " + u.Name)}
				_, err := c.StartTransientUnitContext(ctx, name, "fail", settings, nil)
				return err
			})
		}
		if timeout := sleep.OrErr(ctx, 200*time.Millisecond); timeout != nil {
			return fmt.Errorf("%s is still loaded: end the processes that `systemctl status %s` shows: %w",
				u.Name, shellword.Quote(u.Name), cmp.Or(err, timeout))
		}
	}
}
