package backup

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/peer"
)

func TestCopy_SlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, rate = 30_000_000, 300_000
		c := newTestCluster(t, "n1", "n2")
		c.members["n2"].Handle(peer.PathHealth, func(context.Context, json.RawMessage) (any, error) { return peer.Health{}, nil })
		c.members["n2"].Handle(pathKeep, func(ctx context.Context, _ json.RawMessage) (any, error) {
			select {
			case <-time.After(size / rate * time.Second):
			case <-ctx.Done():
			}
			return nil, ctx.Err()
		})
		k, b := c.members["n1"].keeper, model.Backup{Size: size}
		p, err := k.Look()
		c.do(err)
		if k.copy(t.Context(), p, &b); len(b.Copies) != 2 {
			t.Errorf("the backup is stored on %v: %s", b.Copies, b.Alone)
		}
	})
}
