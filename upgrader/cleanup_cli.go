package upgrader

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// matchCLI installs the CLI of the running release, or restores the previous CLI if the member was reverted.
// It always returns nil: a failure is reported as an issue and retried, and never fails the upgrade.
func (c *cleaner) matchCLI(ctx context.Context, p ledger.Picture) error {
	cli := c.Own.CLI
	if cli == nil || !cli.Due() {
		return nil
	}
	err := c.updateCLI(ctx, p)
	switch {
	case err != nil || c.revertible(p):
	case p.Own() == nil:
		err = cli.Forget()
	default:
		err = cli.Complete()
	}
	if cli.Settle(err) {
		c.Log.Warn("could not update the CLI to this release", "error", err)
	}
	return nil
}

// revertible reports whether a rollback may still revert this member. That includes a member above the
// cluster version whose upgrade was unstaged.
func (c *cleaner) revertible(p ledger.Picture) bool {
	up := p.Own()
	if up == nil || up.Completed {
		return p.Above(c.Self)
	}
	return p.Above(c.Self) || up.Archive.RunsOn(c.Self) || up.TurnOf(c.Self.ID) != nil
}

func (c *cleaner) updateCLI(ctx context.Context, p ledger.Picture) error {
	up := p.OwnOrRelease()
	if up == nil || up.TurnOf(c.Self.ID) != nil {
		return nil // the turn may still end in a revert
	}
	image, brought := up.Archive.CLIs[c.Self.Platform]
	switch {
	case !brought:
		return nil
	case up.Archive.Images[c.Self.Platform] == c.Self.Image:
	case reverted(up, c.Self):
		return c.Own.CLI.PutBack("") // restore the CLI whichever upgrade replaced it: that may have been an earlier, uncompleted one
	default:
		return c.Own.CLI.PutBack(up.ID)
	}
	return c.Own.CLI.Replace(ctx, image, up.ID, func() (io.ReadCloser, error) { return c.openCLI(ctx, up.Archive) })
}

// reverted reports whether a member is back on the binary that it ran before this upgrade and any uncompleted
// ones.
func reverted(up *model.Upgrade, m model.Member) bool {
	row := up.Member(m.ID)
	return row != nil && row.Step == model.StepReverted && row.Image == m.Image
}

func (c *cleaner) openCLI(ctx context.Context, a model.Archive) (io.ReadCloser, error) {
	pkg, err := c.OpenPackage(ctx, a)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil, fmt.Errorf("the package of %s is not here any more: put its bin/%s/theseus there by hand", a.Version, c.Self.Platform)
	}
	if err != nil {
		return nil, err
	}
	cli, _, err := pkg.CLI(c.Self.Platform)
	return cli, err
}
