package self

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// verifyLimit is how long a member's write and read through itself may take.
const verifyLimit = 10 * time.Second

// Verify performs a write and a consistent read through this member, and records the success.
func (p *Canary) Verify(ctx context.Context, up *model.Upgrade) error {
	ctx, cancel := context.WithTimeout(ctx, verifyLimit)
	defer cancel()
	if err := p.Propose(ctx, fsm.OpProbe, fsm.Probe{Member: p.Self.ID}); err != nil {
		return err
	}
	if err := p.Cluster.ReadIndex(ctx); err != nil {
		return fmt.Errorf("read consistently: %w", err)
	}
	return p.Propose(ctx, fsm.OpUpgradeVerified, fsm.UpgradeMember{
		ID: up.ID, Member: p.Self.ID, Note: p.Self.Name + ": verified, wrote and read on " + p.Self.Version})
}
