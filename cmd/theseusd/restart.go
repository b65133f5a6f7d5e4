package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/self"
)

// NextStart returns every problem that a re-execution would have with the settings.
func (d *daemon) NextStart() []string {
	j := d.judgeSettings()
	return slices.Concat(j.edits, j.standing)
}

// PendingEdits is like nextStart, without the problems that the running process has too. Those must not hold
// up a rollback or a recovery.
func (d *daemon) PendingEdits() []string { return d.judgeSettings().edits }

// judgement holds the problems of the settings.
type judgement struct {
	edits    []string // a re-execution would bring them about
	standing []string // they exist without a re-execution, such as a certificate that has expired in use
}

func (j *judgement) add(problem string, standing bool) {
	if standing {
		j.standing = append(j.standing, problem)
	} else {
		j.edits = append(j.edits, problem)
	}
}

// judgeSettings reads the settings and their files as a re-execution would: with this process's flags,
// environment, user and sandbox. It finds the errors, and the changes that would not take effect.
func (d *daemon) judgeSettings() (j judgement) {
	next, err := config.Read(os.Args[1:])
	if err != nil {
		return judgement{edits: []string{err.Error()}}
	}
	if err := (&apiCertificate{certFiles: certificateFiles(next)}).Load(time.Now()); err != nil {
		j.add(err.Error(), onlyOutOfDate(err) && next.APICert == d.conf.APICert)
	}
	brokenHooks := self.HookPaths{Drain: d.conf.DrainHook, Post: d.conf.PostHook}.Check()
	for _, f := range (self.HookPaths{Drain: next.DrainHook, Post: next.PostHook}).Check() {
		j.add(f.String(), slices.Contains(brokenHooks, f))
	}
	if !next.NameGuessed && next.Name != d.conf.Name {
		members, err := fsm.Read(d.store, (*fsm.View).Members)
		if err == nil {
			_, err = renameRefusal(members, d.self.ID, next.Name)
		}
		if err != nil {
			j.add(fmt.Sprintf("--name %v", err), len(d.nameIssues) > 0)
		}
	}
	j.edits = slices.Concat(j.edits, lostServices(d.conf.ServiceRoot, next.ServiceRoot), needSupervisor(d.conf, next))
	return j
}

// unappliedEdits returns an issue for each edit that this process overrode at its start, until the edit is undone.
func (d *daemon) unappliedEdits() []string {
	if !d.overridden {
		return nil
	}
	next, err := config.Read(os.Args[1:])
	if err != nil {
		return []string{err.Error()}
	}
	return needSupervisor(d.conf, next)
}

// lostServices names the adopted services that a changed service-root would hide from this member.
func lostServices(now, next string) (problems []string) {
	before, errBefore := records.OpenLocal(host.Config{Root: now}).Services(context.Background())
	after, errAfter := records.OpenLocal(host.Config{Root: next}).Services(context.Background())
	if err := errors.Join(errBefore, errAfter); err != nil && now != next {
		return []string{"service-root: " + err.Error()}
	}
	for _, s := range before {
		if !slices.ContainsFunc(after, func(other host.Service) bool { return other.Name == s.Name }) {
			problems = append(problems, fmt.Sprintf("service-root has changed to %q, where service %s is not adopted: correct the setting, or release the service first", next, s.Name))
		}
	}
	return problems
}

// needSupervisor lists the changed settings that a re-execution cannot apply. A re-execution keeps the
// sockets and the data directory's lock, and the other members expect this one at its old address.
func needSupervisor(now, next config.Config) (problems []string) {
	if next.Guessed {
		next.Advertise = now.Advertise // a guess does not replace the recorded address
	}
	if !sameDir(now.DataDir, next.DataDir) {
		problems = append(problems, dataDirChanged(now.DataDir, next.DataDir))
	}
	for _, s := range []struct{ name, now, next string }{
		{"listen", now.Listen, next.Listen},
		{"raft-listen", now.RaftListen, next.RaftListen}, {"advertise", now.Advertise, next.Advertise},
	} {
		if s.now != s.next {
			problems = append(problems, fmt.Sprintf("%s has changed from %s to %s, which takes effect only in a new process: run `theseus system ha safe-to-stop %s`, then restart it with its supervisor", s.name, s.now, s.next, now.Name))
		}
	}
	return problems
}

// restarts provides rolling restarts to the API and the job runner.
type restarts struct {
	upgrader *upgrader.Upgrader
	jobs     *jobs.Runner
}

func (r restarts) Start(ctx context.Context, by string, ignoreQuorum bool) (model.Job, error) {
	return r.upgrader.Daemon.Restarter.Start(ctx, r.jobs, by, ignoreQuorum)
}

func (r restarts) Last() (*model.Job, error) { return r.upgrader.Daemon.Restarter.Last() }

func (d *daemon) restartJob(ctx context.Context, a *jobs.Attempt) error {
	return d.upgrader.Daemon.Restarter.Run(ctx, a)
}
