package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestObserver_UpgradedFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 2 })
	ctx := testContext(t)
	o := extraMember(t, c, "--max-voters", "2")
	check(t, c.Invite(ctx, o))
	check(t, o.Start())
	check(t, o.AwaitReady(ctx))
	c.Members = append(c.Members, o)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.CreateProfile(ctx, o, "through-the-observer"))
	check(t, c.Staged(ctx, o, archive(t, v110)))
	leader := leaderOf(t, c, o)
	follower := c.Members[0]
	if follower == leader {
		follower = c.Members[1]
	}

	check(t, c.Run(ctx, o, quick))
	end := followed(t, c)

	if end.Status != string(model.PhaseFinished) || !end.Completed {
		t.Errorf("the upgrade ended %+v", end)
	}
	if diff := cmp.Diff([]string{o.Name, follower.Name, leader.Name}, turns(end.Transcript)); diff != "" {
		t.Errorf("the order was another: %s", diff)
	}
	runs(t, c, before, v110, samePID)
	for _, p := range must[[]model.Peer](t)(c.Peers(ctx, o)) {
		if observes := p.Name == o.Name; p.Observer != observes || p.Voter == observes {
			t.Errorf("%s: voter %v, observer %v", p.Name, p.Voter, p.Observer)
		}
	}
}

// turns returns the members in the order in which they claimed their turns.
func turns(transcript []string) (names []string) {
	for _, line := range transcript {
		if words := strings.Fields(line); len(words) == 3 && words[2] == "claimed" {
			names = append(names, strings.TrimSuffix(words[1], ":"))
		}
	}
	return names
}

// extraMember installs one more member with extra flags, without starting it.
func extraMember(t *testing.T, c *lab.Cluster, flags ...string) *lab.Member {
	t.Helper()
	return furtherOf(t, c, v100, flags...)
}

func furtherOf(t *testing.T, c *lab.Cluster, b lab.Build, flags ...string) *lab.Member {
	t.Helper()
	p := lab.Plan{Dir: filepath.Dir(c.Members[0].Dir), Bin: binaries(t, b), TrustedKey: key(t, "release") + ".pub"}
	m := must[*lab.Member](t)(p.Install(len(c.Members)))
	m.Args = append(m.Args, flags...)
	t.Cleanup(func() {
		if t.Failed() {
			fmt.Fprintf(t.Output(), "the end of the log of %s:\n%s\n", m.Name, m.LogTail(40))
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		if err := m.Kill(ctx); err != nil {
			t.Error(err)
		}
	})
	return m
}

func TestObserver_CannotBootstrap(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	o := extraMember(t, c, "--observer")
	check(t, o.Start())
	check(t, lab.Until(testContext(t), "it to give up", func() (bool, error) {
		_, runs := o.Daemon()
		return !runs && strings.Contains(o.LogTail(20), "an observer cannot create a cluster"), nil
	}))
}

// The member that accepts the join keeps its data. The joiner's data is set aside.
func TestJoin_SetsAsideDataOfStandaloneJoiner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	check(t, c.CreateProfile(ctx, c.Members[0], "kept"))
	m := extraMember(t, c)
	check(t, m.Start())
	check(t, m.AwaitReady(ctx))
	id := must[[]byte](t)(os.ReadFile(filepath.Join(m.Data(), "member.json")))
	check(t, m.Stop(ctx))

	check(t, c.Invite(ctx, m))
	check(t, m.Start())
	check(t, c.AwaitVoter(ctx, m))
	check(t, m.AwaitReady(ctx))
	c.Members = append(c.Members, m)

	a, err := c.Do(ctx, m, get("/api/v3/profiles/kept?consistent=true"))
	answered(t, a, err, http.StatusOK)
	aside := must[[]string](t)(filepath.Glob(filepath.Join(m.Data(), "before-join-*", "member.json")))
	if len(aside) != 1 || !slices.Equal(must[[]byte](t)(os.ReadFile(aside[0])), id) {
		t.Errorf("the old data is in %v", aside)
	}
	check(t, m.Stop(ctx)) // the same command line works for later starts
	check(t, m.Start())
	check(t, m.AwaitReady(ctx))
}

// The steps are those of docs/recovery.md.
func TestRecovery_PeersFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	check(t, c.CreateProfile(ctx, c.Members[0], "kept"))
	last := c.Members[2]
	a, err := c.Do(ctx, last, get("/api/v3/profiles/kept?consistent=true"))
	answered(t, a, err, http.StatusOK)
	peers := must[[]model.Peer](t)(c.Peers(ctx, last))
	for _, m := range c.Members {
		check(t, m.Kill(ctx))
	}
	i := slices.IndexFunc(peers, func(p model.Peer) bool { return p.Name == last.Name })
	file := `[{"id":"` + peers[i].ConsensusID + `","address":"` + peers[i].ConsensusAddr + `","non_voter":false}]`
	check(t, os.WriteFile(filepath.Join(last.Data(), "peers.json"), []byte(file), 0o600))
	check(t, last.Start())
	check(t, last.AwaitReady(ctx))

	check(t, c.CreateProfile(ctx, last, "written-after"))
	a, err = c.Do(ctx, last, get("/api/v3/profiles/kept"))
	answered(t, a, err, http.StatusOK)
	c.Members = []*lab.Member{last}
	check(t, lab.Until(ctx, "the lost members to be forgotten", func() (bool, error) {
		left, err := c.Peers(ctx, last)
		return len(left) == 1, err
	}))
	m := extraMember(t, &lab.Cluster{Members: []*lab.Member{last, nil, nil}})
	check(t, c.Join(ctx, m))
	c.Members = append(c.Members, m)
	a, err = c.Do(ctx, m, get("/api/v3/profiles/written-after?consistent=true"))
	answered(t, a, err, http.StatusOK)
}

// The member is removed while it is down, and keeps its data directory.
func TestRemovedMember_CannotRejoin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	out := followers(t, c)[1]
	rest, api, raft := allBut(c, out), out.API, out.Raft
	check(t, out.Kill(ctx))
	must[string](t)(c.CLI(ctx, rest[0], "system", "ha", "remove", out.Name))
	const says = "was removed from the cluster"

	elsewhere := extraMember(t, c)
	for _, at := range []*lab.Member{out, elsewhere} {
		out.API, out.Raft = at.API, at.Raft
		check(t, out.Start())
		check(t, lab.Until(ctx, "it to say so at "+at.API, func() (bool, error) {
			a, err := c.Do(ctx, out, get("/readyz"))
			return a.Status == http.StatusServiceUnavailable && strings.Contains(string(a.Body), says), err
		}))
		check(t, lab.Until(ctx, "the status to say so", func() (bool, error) {
			_, err := c.CLI(ctx, out, "status")
			return err != nil && strings.Contains(err.Error(), out.Name+" "+says+", and does not know"), nil
		}))
		check(t, out.Kill(ctx))
	}
	out.API, out.Raft = api, raft
	check(t, os.Remove(filepath.Join(out.Data(), "raft.db"))) // this makes a member rejoin automatically
	check(t, out.Start())
	check(t, lab.Until(ctx, "it to give up", func() (bool, error) {
		_, runs := out.Daemon()
		return !runs && strings.Contains(out.LogTail(5), says), nil
	}))
	for _, m := range rest {
		a, err := c.Do(ctx, m, get("/readyz"))
		answered(t, a, err, http.StatusOK)
		if peers := must[[]model.Peer](t)(c.Peers(ctx, m)); len(peers) != len(rest) {
			t.Errorf("%s knows the members %v", m.Name, peers)
		}
	}

	check(t, os.RemoveAll(out.Data()))
	check(t, os.Mkdir(out.Data(), 0o755))
	check(t, c.Join(ctx, out)) // it may join with an empty directory and a token
}

func TestUnstage_DownMemberDeletesPackageOnReturn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	away := followers(t, c)[1]
	check(t, c.Staged(ctx, allBut(c, away)[0], archive(t, v110)))
	check(t, away.Signal(syscall.SIGKILL))
	check(t, lab.Until(ctx, "it to be gone", away.Gone))
	a, err := c.Unstage(ctx, allBut(c, away)[0])
	answered(t, a, err, http.StatusOK)
	if len(archives(t, away)) != 1 {
		t.Fatal("the member has nothing to clean up")
	}
	check(t, away.Start())
	check(t, lab.Until(ctx, "its disk to be clean", func() (bool, error) {
		left, err := filepath.Glob(filepath.Join(away.Bin(), ".theseusd.next-*"))
		return len(archives(t, away)) == 0 && len(left) == 0, err
	}))
}

func TestFailover_NeedsAnotherVoter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	ask := func() string {
		return strings.TrimSpace(must[string](t)(c.CLI(ctx, c.Members[0], "system", "ha", "failOverSafe", "2s", "-o", "json")))
	}
	if got := ask(); got != "false" {
		t.Errorf("alone: %s", got)
	}
	m := extraMember(t, c)
	check(t, c.Join(ctx, m))
	c.Members = append(c.Members, m)
	if got := ask(); got != "true" {
		t.Errorf("with another: %s", got)
	}
	dump := must[string](t)(c.CLI(ctx, c.Members[0], "system", "ha", "dump", "-o", "json"))
	if strings.Count(dump, `"LastArtifactCommitHandled"`) != 2 {
		t.Errorf("the dump does not show two members: %s", dump)
	}
	a := must[lab.Answer](t)(c.Do(ctx, m, get("/api/v3/system/consensus/introduction")))
	refused(t, a, http.StatusForbidden, "join token")
}

// stopEach queries each running member, and stops all that are safe to stop and one that is not.
func stopEach(t *testing.T, c *lab.Cluster, up []*lab.Member) {
	t.Helper()
	ctx, safe := testContext(t), len(up)-1 >= len(c.Members)/2+1
	for i, m := range up {
		other := up[(i+1)%len(up)]
		check(t, lab.Until(ctx, fmt.Sprintf("%s of %d, %d of them up: safe to stop %v", m.Name, len(c.Members), len(up), safe), func() (bool, error) {
			said, err := c.Do(ctx, other, get("/api/v3/system/consensus/safe-to-stop/"+m.Name))
			return err == nil && said.Status == map[bool]int{true: http.StatusOK, false: http.StatusConflict}[safe], err
		}))
		if !safe && i > 0 {
			continue // confirming that writes fail is slow
		}
		check(t, m.Stop(ctx))
		err := c.CreateProfile(ctx, other, fmt.Sprintf("without-%s-of-%d-%d", m.Name, len(c.Members), len(up)))
		if wrote := err == nil; wrote != safe {
			t.Errorf("%s of %d, %d of them up, is safe to stop: %v; without it: %v", m.Name, len(c.Members), len(up), safe, err)
		}
		check(t, m.Start())
		check(t, m.AwaitReady(ctx))
	}
}
