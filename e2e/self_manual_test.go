package e2e

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// swap replaces m's theseusd with b's by rename, since the old one may be running.
func swap(t *testing.T, m *lab.Member, b lab.Build) {
	t.Helper()
	next := m.Binary() + ".new"
	check(t, lab.CopyFile(filepath.Join(binaries(t, b), "theseusd"), next))
	check(t, os.Rename(next, m.Binary()))
}

// startContained starts m as PID 1 of a PID namespace of its own, as a container
// would.
func startContained(m *lab.Member) error {
	log, err := os.OpenFile(m.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command("unshare", append([]string{"--pid", "--fork", "--mount-proc", m.Binary()}, m.Flags()...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = m.Dir, log, log
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.Dir}, m.Env...)
	if err := cmd.Start(); err != nil {
		return err
	}
	go cmd.Wait()
	return nil
}

// infoErrors returns the errors in m's info.
func infoErrors(ctx context.Context, c *lab.Cluster, m *lab.Member) (string, error) {
	var info model.Info
	err := c.Get(ctx, m, "/api/v3/info", &info)
	return strings.Join(info.Errors, "\n"), err
}

// awaitInfoErrors waits until m's errors contain all of words.
func awaitInfoErrors(t *testing.T, c *lab.Cluster, m *lab.Member, words ...string) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, m.Name+" to say "+strings.Join(words, ", "), func() (bool, error) {
		all, err := infoErrors(ctx, c, m)
		for _, w := range words {
			if !strings.Contains(all, w) {
				return false, errors.Join(err, errors.New("it says "+all))
			}
		}
		return true, nil
	}))
}

// Follows docs/manual-upgrade.md, because a member in a container refuses a rolling upgrade.
func TestManualUpgrade_ContainerMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Prepare = setcap(caps) })
	ctx := testContext(t)
	contained := followers(t, c)[1]
	check(t, contained.Stop(ctx))
	check(t, startContained(contained))
	check(t, contained.AwaitReady(ctx))
	before := must[lab.Snapshot](t)(c.Look(ctx))
	var info model.Info
	check(t, c.Get(ctx, contained, "/api/v3/info", &info))
	if len(info.Features) > 0 {
		t.Errorf("%s cannot be exchanged, and advertises %s", contained.Name, info.Features)
	}

	a := must[lab.Answer](t)(c.Stage(ctx, c.Members[0], archive(t, v110)))

	refused(t, a, http.StatusUnprocessableEntity, contained.Name+": not PID 1", "one member at a time", "docs/manual-upgrade.md")
	answered(t, must[lab.Answer](t)(c.Do(ctx, c.Members[0], get(lab.StatusPath))), nil, http.StatusNotFound)
	runs(t, c, before, v100, samePID)
	check(t, lab.Until(ctx, "what was unpacked to be gone", func() (bool, error) {
		left, err := filepath.Glob(filepath.Join(c.Members[0].Dir, "..", "*", "bin", ".theseusd.next-*"))
		return len(left) == 0, err
	}))

	leader := leaderOf(t, c, c.Members[0])
	for _, m := range append(allBut(c, leader), leader) {
		check(t, m.Stop(ctx))
		swap(t, m, v110)
		check(t, setcap(caps)(m))
		start := m.Start
		if m == contained {
			start = func() error { return startContained(m) }
		}
		check(t, start())
		check(t, m.AwaitReady(ctx))
		awaitInfoErrors(t, c, m, m.Name+": runs 1.1.0, and the cluster is at 1.0.0")
	}
	byHand := must[lab.Snapshot](t)(c.Look(ctx))
	out := must[string](t)(c.CLI(ctx, contained, "system", "upgrade", archive(t, v110), "--soak", "0", "-o", "json"))

	end := followed(t, c)
	if end.Status != "finished" || !end.Completed {
		t.Errorf("the upgrade ended %+v\n%s", end, out)
	}
	runs(t, c, byHand, v110, samePID)
	if said := must[string](t)(infoErrors(ctx, c, c.Members[0])); said != "" {
		t.Errorf("still reported: %s", said)
	}
}
