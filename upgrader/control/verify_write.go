package control

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// probeAll writes through one member at a time, because there is only one canary record.
func (v *verification) probeAll(ctx context.Context) {
	var able []model.Member
	for _, m := range v.Members {
		if v.rows[m.ID].OK {
			able = append(able, m)
		}
	}
	slices.SortFunc(able, func(a, b model.Member) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	for i, m := range able {
		v.probe(ctx, m, able[(i+1)%len(able)])
	}
}

// canaryTries is the number of attempts when other verifications overwrite the canary.
const canaryTries = 3

// probe writes through m, and reads the value back through m and other.
func (v *verification) probe(ctx context.Context, m, other model.Member) {
	for range canaryTries {
		c := model.Canary{Member: m.ID, Nonce: rand.Text()}
		before, err := v.by.Canary.Read(ctx, m.ID)
		if err != nil {
			v.addFinding(model.Finding{Name: model.FindingRead, Member: m.Name, What: fmt.Sprintf("a consistent read through it fails: %v", err)})
			return
		}
		if err := v.by.Canary.Write(ctx, m.ID, c); err != nil {
			v.addFinding(model.Finding{Name: model.FindingWrite, Member: m.Name, What: fmt.Sprintf("a write through it fails: %v", err)})
			return
		}
		v.rows[m.ID].Wrote = true
		if conclusive := v.readBack(ctx, m, other, before, c); conclusive {
			return
		}
	}
	v.addFinding(model.Finding{Name: model.FindingRead, Member: m.Name, What: "a write through it could not be read back: concurrent verifications overwrote it each time",
		Remedy: "try again when no other verification runs"})
}

// readBack tests whether both members read the value c that was just written. The result is not conclusive if
// another write came in between.
func (v *verification) readBack(ctx context.Context, m, other model.Member, before, c model.Canary) (conclusive bool) {
	for _, by := range []model.Member{m, other} {
		switch got, err := v.by.Canary.Read(ctx, by.ID); {
		case err != nil:
			v.addFinding(model.Finding{Name: model.FindingRead, Member: by.Name, What: fmt.Sprintf("a consistent read through it fails: %v", err)})
			return true
		case got == before:
			v.addFinding(model.Finding{Name: model.FindingWrite, Member: m.Name, What: fmt.Sprintf("acknowledged a write that cannot be read through %s: its writes are lost, or the reads of %s are stale", by.Name, by.Name)})
			return true
		case got != c:
			return false
		}
	}
	v.rows[m.ID].Read = true
	return true
}
