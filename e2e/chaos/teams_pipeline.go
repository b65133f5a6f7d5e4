package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/e2e/lab"
)

// teamNames lists the services. The last one has the backfill.
var teamNames = []string{"blog", "git", "shop", "till", "search"}

// The CLI's exit codes.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUnreachable = 5
	exitConflict    = 6
	exitReverted    = 7
	exitOperator    = 8
)

// pipeline ships the releases of one team, as a user with the role operator. It names no other team's upgrade.
type pipeline struct {
	lab.Team
	commands
	run   *teamsRun
	first int

	released atomic.Int32
	wanted   []string // the versions that it has asked for, in order
	format   string   // of its data
	writes   lab.TeamWrites
}

func teamVersion(n int) string { return fmt.Sprint("1.0.", n) }

func (p *pipeline) setUp(ctx context.Context, program string) error {
	if err := p.Install(ctx, program); err != nil {
		return err
	}
	const login = "echo password-of-%[1]s | theseus users create %[1]s --role operator &>/dev/null; theseus users token %[1]s --ttl 2h 2>/dev/null"
	token, err := p.Hosts[0].Run(ctx, fmt.Sprintf(login, p.Name))
	if err != nil {
		return err
	}
	p.commands = commands{run: p.run, who: p.Name, login: "THESEUS_TOKEN=" + token, via: p.first}
	p.wanted = []string{teamVersion(0)}
	return p.run.api.AwaitHealthy(ctx, p.Name)
}

// release describes the team's nth release.
func (p *pipeline) release(n int) lab.TeamRelease {
	r := lab.TeamRelease{Version: teamVersion(n)}
	switch {
	case p.Name == "git":
		r.Fault = map[int]string{3: "exits", 7: "sick"}[n]
	case p.Name == "till" && n >= 5:
		r.Format = "second"
	case p.Name == "search":
		r.Fills = n >= 3
	}
	return r
}

func (p *pipeline) releaseAll(ctx context.Context) error {
	for n := 1; n <= teamReleases; n++ {
		if err := p.ship(ctx, p.release(n)); err != nil {
			return err
		}
		if err := p.follow(ctx, n); err != nil {
			return err
		}
		p.released.Add(1)
		p.run.released.Add(1)
	}
	return nil
}

// ship leaves the default soak, which the next release ends.
func (p *pipeline) ship(ctx context.Context, r lab.TeamRelease) error {
	file, err := p.Build(ctx, r)
	if err != nil {
		return err
	}
	if r.Fault != "" {
		return p.expect(ctx, exitReverted, "system", "upgrade", file, "--probation=1s", "--health-wait=15s", "--on-failure=rollback")
	}
	if r.Format != p.format { // the first try must leave the service alone
		if err := p.expect(ctx, exitConflict, "system", "upgrade", file, "--no-outage"); err != nil {
			return err
		}
		p.format = r.Format
	}
	p.wanted = append(p.wanted, r.Version)
	return p.expect(ctx, exitOK, "system", "upgrade", file, "--probation=1s")
}

// follow does what the team does after its nth release.
func (p *pipeline) follow(ctx context.Context, n int) error {
	own := p.Name + "@" + teamVersion(n)
	switch own {
	case "shop@1.0.4": // to the version that its soak came from
		return p.goBack(ctx, own, teamVersion(3))
	case "shop@1.0.8":
		return p.goBack(ctx, own, teamVersion(5))
	case "till@1.0.5": // the next release does not end the soak of an outage
		return p.expect(ctx, exitOK, "system", "upgrade", "complete", own)
	case "till@1.0.6": // across the outage
		return p.expect(ctx, exitConflict, "system", "upgrade", "rollback", own, "--to", teamVersion(4))
	}
	return nil
}

func (p *pipeline) goBack(ctx context.Context, own, version string) error {
	p.wanted = append(p.wanted, version)
	return p.expect(ctx, exitOK, "system", "upgrade", "rollback", own, "--to", version)
}

// checkServed checks that the service had at most one instance drained, and took every write unless there were faults.
func (p *pipeline) checkServed(events lab.Events) error {
	if p.Name == "till" {
		return nil // it has an outage
	}
	if most, _ := events.Outages(p.Names(), p.Name); len(most) > 1 {
		return fmt.Errorf("%s was drained on %v at once", p.Name, most)
	}
	if p.run.calm() && p.writes.Refused > 0 {
		return fmt.Errorf("no instance of %s took %d writes", p.Name, p.writes.Refused)
	}
	return nil
}

// checkEnd checks that all hosts serve the last release, and that each has started the wanted versions in their order.
// A good release that was reverted breaks that order.
func (p *pipeline) checkEnd(ctx context.Context, events lab.Events) error {
	all := p.AwaitServing(ctx, teamVersion(teamReleases))
	for _, h := range p.Hosts {
		var started []string
		for _, e := range events {
			version, found := strings.CutPrefix(e.Name, "start "+p.Name+" ")
			if found && e.Host == h.Name && p.release(int(semver.MustParse(version).Patch())).Fault == "" {
				started = append(started, version)
			}
		}
		if started = slices.Compact(started); !slices.Equal(started, p.wanted) {
			all = errors.Join(all, fmt.Errorf("%s has started %s in the versions %v, want %v", h.Name, p.Name, started, p.wanted))
		}
	}
	return all
}

// mostTries is enough for a command that waits for the upgrade of Theseus.
const mostTries = 40

// commands runs the CLI for one user.
type commands struct {
	run        *teamsRun
	who, login string
	via        int // counts through the hosts
}

// expect repeats a command until it exits with a code, as long as the manual allows that.
func (c *commands) expect(ctx context.Context, want int, args ...string) error {
	for tries := 1; ; tries++ {
		code, out := c.once(ctx, args...)
		if code == want {
			return nil
		}
		if !c.mayRepeat(code, out) || tries == mostTries {
			return errors.Join(fmt.Errorf("%s: theseus %v exits with %d, want %d: %s", c.who, args, code, want, out), context.Cause(ctx))
		}
		c.run.repeats.Add(1)
		c.via++
		sleep(ctx, 3*time.Second)
		if strings.Contains(out, "its host was restarted") { // a backfill that a power cut has ended waits for its team
			c.once(ctx, "jobs", "run", "fill")
		}
	}
}

func (c *commands) once(ctx context.Context, args ...string) (code int, output string) {
	cmd := c.run.CLI(ctx, c.run.Hosts[c.via%size], "", append(args, "-o", "table")...)
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "THESEUS_KEY=") })
	cmd.Env = append(cmd.Env, c.login)
	began := time.Now()
	out, err := cmd.CombinedOutput()
	c.run.journal.note("%s, after %s: theseus %v (error: %v):\n%s", c.who, time.Since(began).Round(time.Millisecond), args, err, out)
	return cmd.ProcessState.ExitCode(), string(out)
}

// mayRepeat reports whether an exit code is explained by a reboot, the upgrade of Theseus, or a fault.
func (c *commands) mayRepeat(code int, out string) bool {
	if c.run.calm() {
		return code == exitUnreachable || code == exitConflict && strings.Contains(out, "until the upgrade of Theseus")
	}
	return slices.Contains([]int{exitFailure, exitUnreachable, exitConflict, exitOperator}, code)
}
