package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

// Builds of the current source, with the two versions that follow the releases' 1.0.x.
var (
	thisBuild = lab.Build{Version: "1.1.0"}
	nextBuild = lab.Build{Version: "1.2.0"}
)

func buildOf(r released.Release, version string) lab.Build {
	return lab.Build{Version: version, Commit: r.Commit}
}

// compressedArchive returns a package whose daemon is deflated, as in a release's package for one platform.
func compressedArchive(t *testing.T, b lab.Build) (path string) {
	t.Helper()
	return must[string](t)(builder.Once("packages/compressed-"+b.Version+".zip", func(path string) error {
		_, err := lab.Output(t.Context(), "", nil, cli(t), "package", "build", "--version", b.Version,
			"--bin", lab.Platform()+"="+daemonOnly(t, b), "--compress", "--key", key(t, "release"), "-o", path)
		return err
	}))
}

// runWith starts the staged upgrade with the CLI of the release, and waits for its end.
func runWith(t *testing.T, c *lab.Cluster, hold bool) lab.Status {
	t.Helper()
	args := []string{"system", "upgrade", "start", "--probation", "0s"}
	if hold {
		args = append(args, "--hold")
	} else {
		args = append(args, "--soak", "0s")
	}
	must[string](t)(c.CLI(testContext(t), c.Members[0], args...))
	s := until(t, c, c.Members[0], "the upgrade to end", func(s lab.Status) bool {
		now, err := c.UpToDate(t.Context(), c.Members[0])
		return err == nil && now.Status == s.Status && (s.Status == "failed" || s.Status == "finished" && (hold || s.Completed))
	})
	if s.Status != "finished" || s.Completed == hold {
		t.Fatalf("the upgrade ended %+v", s)
	}
	return s
}

// awaitFeatures waits until the cluster has reached this build's protocol level.
func awaitFeatures(t *testing.T, c *lab.Cluster) {
	t.Helper()
	ctx := testContext(t)
	for _, m := range c.Members {
		check(t, lab.Until(ctx, "every feature to be active on "+m.Name, func() (bool, error) {
			var all []model.Feature
			err := c.Get(ctx, m, "/api/v3/features", &all)
			return len(all) > 0 && !slices.ContainsFunc(all, func(f model.Feature) bool { return !f.Active }), err
		}))
	}
}

// useCLI runs everyday commands of the CLI that the cluster began with.
func useCLI(t *testing.T, c *lab.Cluster) {
	t.Helper()
	for command, want := range map[string]string{
		"info get":                        thisBuild.Version,
		"profiles list":                   "kept-large",
		"profiles show kept":              "12345678901234567890",
		"profiles create made-by-old-cli": "made-by-old-cli",
		"system ha peers":                 "n3",
		"system upgrade status":           "finished",
		"system upgrade history":          thisBuild.Version,
		"system upgrade verify":           "n3",
		"system upgrade plan --to 1.2.0":  "1.2.0",
		"jobs list":                       "verify",
		"backup list":                     "manual-",
	} {
		if out, err := c.CLI(testContext(t), c.Members[1], strings.Fields(command)...); err != nil || !strings.Contains(out, want) {
			t.Errorf("theseus %s does not print %q: %.500s %v", command, want, out, err)
		}
	}
	must[string](t)(c.CLI(testContext(t), c.Members[1], "profiles", "destroy", "made-by-old-cli"))
}

// Three members of the newest release are upgraded to this build, rolled back, upgraded again, and then upgraded to
// the next version, all under load. The old members run the upgrade, so they must be able to read everything
// that this build writes.
func TestRelease_RollingUpgrade(t *testing.T) {
	t.Parallel()
	r := released.Newest()
	old := buildOf(r, "1.0.0")
	c := newCluster(t, func(p *lab.Plan) { p.Bin, p.Prepare = binaries(t, old), setcap(caps) })
	ctx, m := testContext(t), c.Members[0]
	populate(t, c, r)
	this, next := compressedArchive(t, thisBuild), archive(t, nextBuild)
	token := moved(t, c, old)
	had, members, able := storedIn(t, c, m), configuration(t, c), capabilities(t, &lab.Cluster{Members: c.Members[:3]})
	// The audit trail keeps a limited number of lines about profiles, and the load may evict the earlier
	// ones.
	had.lists[auditList] = slices.DeleteFunc(had.lists[auditList], func(line string) bool { return strings.Contains(line, "profile ") })
	before := must[lab.Snapshot](t)(c.Look(ctx))
	load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	watch := c.Watch(ctx)

	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "stage", this))
	if s := runWith(t, c, true); !s.Proof.WayBack {
		t.Errorf("the rollback is not proven: %+v", s)
	}
	runs(t, c, before, thisBuild, samePID)
	check(t, c.CreateProfile(ctx, m, "kept-by-this-build"))
	held := storedIn(t, c, m)
	had.records["profiles/kept-by-this-build"] = held.records["profiles/kept-by-this-build"]
	had.keptBy(t, "before the completion", c, c.Members[1])

	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "rollback"))
	if s := until(t, c, m, "the rollback to end", func(s lab.Status) bool { return s.Back != "" }); s.Back != model.BackDone {
		t.Fatalf("the rollback ended %+v", s)
	}
	runs(t, c, before, old, samePID)
	had.keptBy(t, "after the rollback", c, c.Members[2])

	runWith(t, c, false)
	awaitFeatures(t, c)
	for _, m := range c.Members[:3] {
		had.keptBy(t, "after the completion", c, m)
	}
	useCLI(t, c)
	byOld := load.Tallies()
	served(t, byOld, 2*len(c.Members))

	check(t, c.Staged(ctx, m, next))
	check(t, c.Run(ctx, m, `{"probation":"0s"}`))
	if s := followed(t, c); !s.Completed {
		t.Fatalf("the next upgrade ended %+v", s)
	}
	all := load.Stop()
	if all.Failed() > byOld.Failed() {
		t.Errorf("requests failed in the upgrade that this build ran: %v", all.Failures())
	}
	check(t, load.Lost(ctx, m))
	t.Logf("%d of %d requests failed", all.Failed(), all.Requests())
	if _, two := watch.Stop(); len(two) != 0 {
		t.Errorf("two members were out at once: %v", two)
	}
	runs(t, c, before, nextBuild, samePID)
	if diff := cmp.Diff(members, configuration(t, c)); diff != "" {
		t.Errorf("the membership has changed: %s", diff)
	}
	if diff := cmp.Diff(able, capabilities(t, &lab.Cluster{Members: c.Members[:3]})); diff != "" {
		t.Errorf("the capabilities have changed: %s", diff)
	}

	invited := furtherOf(t, &lab.Cluster{Members: append(c.Members, nil)}, nextBuild)
	check(t, c.InviteWith(invited, token))
	check(t, invited.Start())
	check(t, c.AwaitVoter(ctx, invited))
}

// swapAll stops all members, replaces their binaries by hand, and starts them again.
func swapAll(t *testing.T, c *lab.Cluster, b lab.Build) {
	t.Helper()
	ctx := testContext(t)
	check(t, c.Stop(ctx))
	for _, m := range c.Members {
		check(t, os.Remove(m.Binary()))
		check(t, lab.CopyFile(filepath.Join(binaries(t, b), "theseusd"), m.Binary()))
		check(t, m.Start())
	}
	for _, m := range c.Members {
		check(t, m.AwaitReady(ctx))
		check(t, lab.Until(ctx, m.Name+" to know the versions", func() (bool, error) {
			peers, err := c.Peers(ctx, m)
			return len(peers) > 0 && !slices.ContainsFunc(peers, func(p model.Peer) bool { return p.Version != b.Version }), err
		}))
	}
}

// This build can open the newest release's data directories, both with a package staged and with an upgrade that is
// finished but not completed.
func TestRelease_ColdSwap(t *testing.T) {
	t.Parallel()
	r := released.Newest()
	old, patch := buildOf(r, "1.0.0"), buildOf(r, "1.0.1")
	c := newCluster(t, func(p *lab.Plan) { p.Bin = binaries(t, old) })
	ctx, m := testContext(t), c.Members[0]
	populate(t, c, r)
	check(t, c.Staged(ctx, m, archive(t, patch)))
	runWith(t, c, true)
	had := storedIn(t, c, m)
	writeFixtures(t, r, c, model.PhaseFinished, had.backup)

	swapAll(t, c, thisBuild)
	had.keptBy(t, "with a finished upgrade", c, m)
	if s := must[lab.Status](t)(c.Status(ctx, m)); s.Status != "finished" || s.Completed || s.To != patch.Version {
		t.Errorf("the finished upgrade is now %+v", s)
	}

	swapAll(t, c, patch)
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "complete"))
	a, err := c.Unstage(ctx, m)
	answered(t, a, err, http.StatusOK)
	check(t, c.Staged(ctx, m, archive(t, thisBuild)))
	had = had.keptBy(t, "back in the release", c, m)
	writeFixtures(t, r, c, model.PhaseStaged, had.backup)

	swapAll(t, c, thisBuild)
	had.keptBy(t, "with a staged package", c, c.Members[1])
	runWith(t, c, false)
	awaitFeatures(t, c)
	had.keptBy(t, "after the completion", c, c.Members[2])
}

// moved adds and removes members and moves leadership. It leaves one extra observer in c, and returns an
// unused join token.
func moved(t *testing.T, c *lab.Cluster, b lab.Build) (token string) {
	t.Helper()
	ctx := testContext(t)
	gone, o := furtherOf(t, c, b), furtherOf(t, &lab.Cluster{Members: append(c.Members, nil)}, b, "--observer")
	check(t, c.Join(ctx, gone))
	check(t, c.Transfer(ctx, followers(t, c)[0]))
	must[string](t)(c.CLI(ctx, c.Members[0], "system", "ha", "remove", gone.Name))
	check(t, c.Invite(ctx, o))
	check(t, o.Start())
	check(t, o.AwaitReady(ctx))
	c.Members = append(c.Members, o)
	return must[string](t)(c.CLI(ctx, c.Members[0], "system", "ha", "join-token", "--ttl", "1h"))
}

// configuration waits until all members show the same Raft configuration, and returns it in order.
func configuration(t *testing.T, c *lab.Cluster) (shown []string) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, "the members to have one configuration", func() (bool, error) {
		seen := map[string]bool{}
		for _, m := range c.Members {
			var all struct{ Nodes []model.Peer }
			peers, err := c.Peers(ctx, m)
			if err := errors.Join(err, c.Get(ctx, m, "/api/v3/system/consensus/fullstate", &all)); err != nil {
				return false, err
			}
			shown = nil
			for i, p := range peers {
				n := all.Nodes[i]
				shown = append(shown, fmt.Sprintln(p.ConsensusID, p.ConsensusAddr, p.ApiUrl, p.Name, p.Voter, p.Observer,
					n.ConsensusID, n.ConsensusAddr, n.ApiUrl, n.Observer))
			}
			seen[strings.Join(shown, "")] = true
		}
		return len(seen) == 1, nil
	}))
	return shown
}

// served checks the requests made while members restarted from an old binary the given number of times. Old
// binaries allow half a second to send a request, so on an overloaded machine each of a member's two clients
// may be cut off once. No response may be wrong.
func served(t *testing.T, tallies lab.Tallies, times int) {
	t.Helper()
	if tallies.Failed() > 2*times || tallies.Requests() == 0 {
		t.Errorf("%d of %d requests failed: %v", tallies.Failed(), tallies.Requests(), tallies.Failures())
	}
	for _, f := range tallies.Failures() {
		if !strings.Contains(f.What, "not sent") && !strings.Contains(f.What, "read the answer: ") {
			t.Errorf("more than cut off: %v", f)
		}
	}
}
