//go:build era

package self

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// mark proposes the extra command of builds with the era tag, once a completion has enabled it. Such builds
// stand in for a future version in tests.
func (c *Converter) mark(ctx context.Context, p ledger.Picture) (bool, error) {
	if !c.Cluster.Leading() || p.Cluster.Era != nil || fsm.Gate(fsm.OpEraMark, p.Cluster) != nil {
		return false, nil
	}
	return true, c.Propose(ctx, fsm.OpEraMark, fsm.EraMark{
		Era: model.Era{Version: p.Cluster.Version, Since: ledger.Stamp()}})
}
