//go:build thorough

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestService_KeepsTenEarlierReleases(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.TrustedKey, p.Prepare = 1, "", lab.WithServices })
	ctx := testContext(t)
	upgrade := upgradeCommands{t, ctx, c}
	shop := lab.ShellService{Name: "shop", Fields: healthByFiles.Fields}
	check(t, shop.Adopt(ctx, c))
	for i := 1; i <= 13; i++ {
		upgrade.succeeds("", must[string](t)(shop.Build(ctx, c, fmt.Sprint("1.0.", i))), "--probation", "0s", "--soak", "0s")
	}
	check(t, lab.Until(ctx, "the present tree and ten earlier ones", func() (bool, error) {
		trees, err := filepath.Glob(c.Members[0].Root() + "/usr/lib/theseus-services/shop/*.index")
		return err == nil && len(trees) == 11, fmt.Errorf("there are %d", len(trees))
	}))
	upgrade.fails("1.0.2", "rollback", "shop", "--to", "1.0.2")
	upgrade.succeeds("", "rollback", "shop", "--to", "1.0.3", "--probation", "0s")
}
