package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	teamsLimit   = 30 * time.Minute
	teamsFaults  = 12
	teamReleases = 10
)

// teamsScenario describes a run of the kind host-teams.
type teamsScenario struct{ strikes []teamsStrike }

// teamsStrike is a fault that begins when the teams have made so many releases.
type teamsStrike struct {
	releases int
	hostScenario
}

// drawTeams leaves the first run without faults.
func drawTeams(_ *artifacts, r *rand.Rand, n int, s *scenario) {
	teams := &teamsScenario{}
	s.hosts, s.what = &hostScenario{teams: teams}, "no fault"
	if n == 1 {
		return
	}
	s.what = fmt.Sprint(teamsFaults, " faults")
	for i := range teamsFaults {
		teams.strikes = append(teams.strikes, teamsStrike{releases: 2 + 4*i, hostScenario: hostScenario{
			fault:  one(r, []hostFault{killMember, killMember, killHelper, cutPower, cutLink, loseQuorum}),
			target: one(r, []hostRole{leader, bystander}),
			nth:    r.IntN(size * (size - 1)),
			delay:  between(r, 0, 2*time.Second),
			length: between(r, 200*time.Millisecond, 8*time.Second),
		}})
	}
}

// teamsRun is the subject of the kind host-teams.
type teamsRun struct {
	*hostRun
	pipelines   []*pipeline
	released    atomic.Int32 // by all pipelines
	stopClients func()
}

func (t *teamsRun) calm() bool { return len(t.teams.strikes) == 0 }

func (t *teamsRun) build(ctx context.Context) (time.Duration, error) {
	if _, err := t.artifacts.builder.Binaries(ctx, v110); err != nil {
		return 0, err
	}
	if _, err := t.artifacts.builder.TeamProgram(ctx); err != nil {
		return 0, err
	}
	return teamsLimit, t.boot(ctx, t.artifacts, withTeams, 0)
}

func (t *teamsRun) setUp(ctx context.Context) error {
	program, err := t.artifacts.builder.TeamProgram(ctx)
	if err != nil {
		return err
	}
	for i, name := range teamNames {
		p := &pipeline{run: t, Team: lab.Team{Network: t.Network, Name: name, Port: fmt.Sprint(8001 + i)}, first: i}
		if err := p.setUp(ctx, program); err != nil {
			return err
		}
		t.pipelines = append(t.pipelines, p)
	}
	if err := t.offerPatch(ctx); err != nil {
		return err
	}
	t.countBoots()
	writing, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for _, p := range t.pipelines {
		clients.Go(func() { p.writes = p.Write(writing) })
	}
	t.stopClients = func() {
		stop()
		clients.Wait()
	}
	return nil
}

// offerPatch installs the package notes, and publishes an update of it that needs a reboot.
func (t *teamsRun) offerPatch(ctx context.Context) error {
	if err := t.apt.Publish(ctx, lab.NotesDeb("1.0.0", "")); err != nil {
		return err
	}
	const install = "echo '" + lab.RepositorySource + "' > /etc/apt/sources.list; apt-get update -qq; apt-get install -y -qq notes"
	if err := t.Each(ctx, install+"; theseus host enable --undo=false"); err != nil {
		return err
	}
	return t.apt.Publish(ctx, lab.NotesDeb("1.1.0", lab.NeedsReboot))
}

func (t *teamsRun) play(ctx context.Context) (outcome string, err error) {
	all, playing := errgroup.WithContext(ctx)
	for _, p := range t.pipelines {
		all.Go(func() error { return p.releaseAll(playing) })
	}
	all.Go(func() error { return t.endBackfill(playing) })
	all.Go(func() error { return t.operate(playing) })
	all.Go(func() error { return t.strikeAll(ctx, playing) })
	err = all.Wait()
	return fmt.Sprintf("%d releases, %d repeats", t.released.Load(), t.repeats.Load()), err
}

// await waits for a condition until ctx ends.
func await(ctx context.Context, met func() bool) error {
	for !met() && ctx.Err() == nil {
		sleep(ctx, lab.LookEvery)
	}
	return context.Cause(ctx)
}

func (t *teamsRun) awaitReleases(ctx context.Context, n int) error {
	return await(ctx, func() bool { return int(t.released.Load()) >= n })
}

// endBackfill lets the backfill last until every other team has made two more releases, or its last.
func (t *teamsRun) endBackfill(ctx context.Context) error {
	filler := t.pipelines[len(t.pipelines)-1]
	if err := await(ctx, filler.Filling); err != nil {
		return err
	}
	due := map[*pipeline]int32{}
	for _, p := range t.pipelines[:len(t.pipelines)-1] {
		due[p] = min(p.released.Load()+2, teamReleases)
	}
	for p, n := range due {
		if err := await(ctx, func() bool { return p.released.Load() >= n }); err != nil {
			return fmt.Errorf("%s has made no two releases beside the backfill: %w", p.Name, err)
		}
	}
	return filler.EndBackfill()
}

// operate patches and reboots the hosts, and later upgrades Theseus.
func (t *teamsRun) operate(ctx context.Context) error {
	admin := commands{run: t, who: "the operator", login: "THESEUS_KEY=admin:" + t.password}
	next, err := t.artifacts.builder.Binaries(ctx, v110)
	if err != nil {
		return err
	}
	file := t.Shared + "/theseus-1.1.0.zip"
	if _, err := lab.Output(ctx, "", nil, next+"/theseus", "package", "build", "--version", v110.Version,
		"--bin", lab.Platform()+"="+next, "--key", t.Shared+"/packages.key", "-o", file); err != nil {
		return err
	}
	if err := t.awaitReleases(ctx, 8); err != nil {
		return err
	}
	if err := admin.expect(ctx, exitOK, "host", "patch", "--yes", "--probation=1s"); err != nil {
		return err
	}
	if err := t.awaitReleases(ctx, 30); err != nil {
		return err
	}
	return admin.expect(ctx, exitOK, "system", "upgrade", file, "--probation=1s", "--soak=0s")
}

// strikeAll injects one fault after the other. It removes each even if playing has ended.
func (t *teamsRun) strikeAll(ctx, playing context.Context) error {
	for _, s := range t.teams.strikes {
		if err := t.awaitReleases(playing, s.releases); err != nil {
			return err
		}
		sleep(playing, s.delay)
		t.fault, t.target, t.nth = s.fault, s.target, s.nth
		target := t.findTarget(playing, t.Hosts[s.nth%size])
		t.journal.note("%s %s, for %s", s.fault, target.Name, s.length)
		if err := t.inject(ctx, target); err != nil {
			return err
		}
		sleep(playing, s.length)
		if err := t.heal(ctx, target); err != nil {
			return err
		}
	}
	return nil
}

func (t *teamsRun) check(ctx context.Context, r *result, whole bool) {
	t.stopClients()
	r.judge(t.CheckTeams())
	events, err := t.Events()
	r.judge(err)
	for _, p := range t.pipelines {
		r.requests += len(p.writes.Acknowledged)
		r.judge(p.CheckKept(p.writes))
		r.judge(p.checkServed(events))
		if whole {
			r.judge(p.checkEnd(ctx, events))
		}
	}
	if whole {
		r.judge(t.checkInstalled(ctx, "notes", "1.1.0"))
		r.judge(t.Each(ctx, "test ! -e /run/reboot-required; theseus info get -o yaml | grep -i '^version: .*"+v110.Version+"'"))
	}
}

// cleanUp discards the hosts, because they have had every release.
func (t *teamsRun) cleanUp(r result) error {
	var err error
	if t.Network != nil && r.logs != "" {
		err = errors.Join(t.keepLogs(r.logs), t.keepHistories(r.logs))
	}
	return errors.Join(err, t.close())
}

func (t *teamsRun) keepHistories(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var text strings.Builder
	for _, command := range []string{"status", "run list", "system upgrade history --since 24h"} {
		out, err := t.CLI(ctx, t.Hosts[0], t.password, append(strings.Fields(command), "-o", "wide")...).CombinedOutput()
		fmt.Fprintf(&text, "theseus %s (error: %v)\n%s\n", command, err, out)
	}
	return os.WriteFile(dir+"/history.txt", []byte(text.String()), 0o644)
}
