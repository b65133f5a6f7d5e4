//go:build thorough

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// waveMembers returns the names of the members of each wave in a transcript.
func waveMembers(s lab.Status) (waves [][]string) {
	for _, line := range s.Transcript {
		if _, rest, found := strings.Cut(line, "wave "); found {
			_, names, _ := strings.Cut(strings.TrimSuffix(rest, " to be reverted"), ": ")
			waves = append(waves, strings.Split(names, ", "))
		}
	}
	return waves
}

// Ten members fill a small machine, so this test is not parallel.
func TestUpgrade_ObserverWaves(t *testing.T) {
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.Voters = 10, 3 })
	ctx := testContext(t)
	voter := c.Members[0]
	before := must[lab.Snapshot](t)(c.Look(ctx))

	bad := upgradedWith(t, c, archive(t, lab.Build{Version: "1.1.0", Fault: "exit"}), `{"probation":"1h","maxUnavailable":"30%"}`)
	if bad.Status != "failed" || bad.InStep("waiting") != 9 || len(waveMembers(bad)) > 0 {
		t.Fatalf("the bad build has not stopped at the canary: %+v", bad)
	}
	must[string](t)(c.CLI(ctx, voter, "system", "upgrade", "unstage"))

	check(t, c.Staged(ctx, voter, archive(t, v110)))
	load := must[*lab.Load](t)(c.StartWriters(ctx, time.Second))
	check(t, c.Run(ctx, voter, `{"probation":"2s","maxUnavailable":"30%","hold":true}`))
	await := func(what string, is func(lab.Status) bool) (s lab.Status) {
		check(t, lab.Until(ctx, what, func() (_ bool, err error) {
			s, err = c.Status(ctx, voter)
			return is(s), err
		}))
		return s
	}
	rolling := await("a wave", func(s lab.Status) bool { return len(waveMembers(s)) > 0 })
	victim := c.Named(waveMembers(rolling)[0][1])
	check(t, victim.Kill(ctx))
	check(t, victim.Start())
	end := await("the last turn", func(s lab.Status) bool { return s.Status != "working" })
	if end.Status != string(model.PhaseFinished) || len(waveMembers(end)) < 2 {
		t.Fatalf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, anyPID)

	answered(t, steer(t, c, "rollback", ""), nil, http.StatusAccepted)
	back := await("the end of the rollback", func(s lab.Status) bool { return s.Status == "failed" })
	if back.InStep("reverted") != 10 || len(waveMembers(back)) < len(waveMembers(end))+2 {
		t.Errorf("the rollback ended %+v", back)
	}
	for _, wave := range waveMembers(back) {
		hasVoter := slices.ContainsFunc(c.Members[:3], func(m *lab.Member) bool { return slices.Contains(wave, m.Name) })
		if len(wave) > 3 || hasVoter {
			t.Errorf("a wave has %v", wave)
		}
	}
	runs(t, c, before, v100, anyPID)
	if load.Stop().Requests() == 0 {
		t.Error("nothing was written")
	}
	check(t, load.Lost(ctx, voter))
}
