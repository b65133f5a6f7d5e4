package instance

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file finds, before an outage, what its commands need and the stop of the unit would take away.

// OutageFindings returns the reasons why the commands of a tree would fail once the service is stopped. The error
// is set if ctx has ended, since a finding may then have no other cause.
func (r Runner) OutageFindings(ctx context.Context, next records.Tree) ([]model.Finding, error) {
	m := next.Manifest
	checks, others := outageCommands(m)
	commands := slices.Concat(checks, others)
	if m.Unit == "" || len(commands) == 0 {
		return nil, nil
	}
	e, err := unitNamed(m.Unit).Execution(ctx)
	if err != nil {
		return nil, err
	}
	stream, err := r.Stream(ctx, next)
	if err != nil {
		return []model.Finding{hardFinding("the commands of the outage cannot be run: "+err.Error(), "")}, ctx.Err()
	}
	s := stopSurvey{Execution: e, m: m, commands: commands, env: stream.env}
	if m.UnitEnvironment {
		if err := s.sources(ctx, stream.setting.View); err != nil {
			return nil, err
		}
	}
	s.namedFiles()
	s.dynamicUser()
	if len(s.found) > 0 || !slices.ContainsFunc(e.RuntimeDirs, hasEntries) || child.CheckView() != nil {
		return s.found, ctx.Err()
	}
	stopped, err := r.releaseStream(ctx, next, true)
	if err != nil {
		return nil, err
	}
	s.rehearse(ctx, checks, stream, stopped)
	return s.found, ctx.Err()
}

// outageCommands returns the commands that may run while the service is stopped. The checks change nothing.
func outageCommands(m manifest.Service) (checks, others []shell.Command) {
	add := func(to *[]shell.Command, name, line string) {
		if line != "" {
			*to = append(*to, shell.Command{Name: name, Line: line, Timeout: m.Timeout, Private: true})
		}
	}
	offline := false
	for _, migration := range m.Migrations {
		if migration.Phase == model.Offline {
			offline = true
			add(&checks, "the check of "+migration.Name, migration.Check)
			add(&others, "the run command of "+migration.Name, migration.Run)
			add(&others, "the undo of "+migration.Name, migration.Undo)
		}
	}
	if offline {
		add(&checks, "the manifest's check", m.Commands[manifest.Check])
	}
	add(&others, "backup", m.Commands[manifest.Backup])
	return checks, others
}

// stopSurvey collects the findings for one service.
type stopSurvey struct {
	unit.Execution
	m        manifest.Service
	commands []shell.Command
	env      shell.Env // of the commands
	found    []model.Finding
}

const preserve = "set RuntimeDirectoryPreserve=yes in the unit, or keep that file elsewhere"

// add adds a finding about something that the stop removes. need is a clause such as "backup names /run/app/key".
func (s *stopSurvey) add(need, remedy string) {
	f := hardFinding(fmt.Sprintf("%s, which is gone while %s is stopped", need, s.m.Unit), remedy)
	if !slices.ContainsFunc(s.found, func(other model.Finding) bool { return other.What == f.What }) {
		s.found = append(s.found, f)
	}
}

func (s *stopSurvey) inRuntimeDir(file string) bool {
	return slices.ContainsFunc(s.RuntimeDirs, func(dir string) bool { return tree.Within(file, dir) })
}

// sources looks at the unit's env files and credentials.
func (s *stopSurvey) sources(ctx context.Context, view child.View) error {
	variables, err := unitNamed(s.m.Unit).Environment(ctx)
	if err != nil {
		return err
	}
	for _, f := range variables.Files {
		inUse := !f.Optional || len(matches(f.Pattern)) > 0
		if s.inRuntimeDir(f.Pattern) && inUse {
			s.add("the commands get their variables from "+f.Pattern, preserve)
		}
	}
	for _, c := range s.Credentials.Sources {
		if s.inRuntimeDir(c.Path) {
			s.add("the credential "+c.ID+" comes from "+c.Path, preserve)
		}
	}
	if len(s.Credentials.Sources) == 0 {
		return nil
	}
	if slices.ContainsFunc(view, func(c child.Cover) bool { return c.Dir == unit.CredentialsParent }) {
		return nil
	}
	need := "the commands get their credentials from " + s.Credentials.Dir
	if err := child.CheckView(); err != nil {
		s.add(need, needsRoot)
	} else if _, err := s.Credentials.Read(ctx); err != nil {
		s.add(need, "load each credential from a file; Theseus could not "+shell.Excerpt(err.Error()))
	}
	return nil
}

// bookkeeping matches the files that a service keeps for itself, and that a command does not read.
var bookkeeping = lazyregexp.New(`(?i)\.(pid|lock|log)$|/pid$`)

// namedFiles looks for files of the running unit in the commands, and in their variables.
func (s *stopSurvey) namedFiles() {
	cannotMount := child.CheckView() != nil
	for _, c := range s.commands {
		line := os.Expand(c.Line, s.env.Get)
		for _, dir := range s.RuntimeDirs {
			for _, file := range pathsBelow(line, dir) {
				ofService := file != dir && disk.Exists(file) && !bookkeeping.MatchString(file)
				if ofService || cannotMount { // otherwise the commands get an empty directory
					s.add(c.Name+" names "+file, preserve)
				}
			}
		}
		if files := pathsBelow(line, s.Credentials.Dir); len(files) > 0 && !s.m.UnitEnvironment {
			s.add(c.Name+" names "+files[0], "set `unit-environment: true` in the manifest")
		}
	}
	for _, pair := range s.env {
		key, value, _ := strings.Cut(pair, "=")
		if tree.Within(value, s.Credentials.Dir) && !s.m.UnitEnvironment {
			s.add("the variable "+key+" names "+value, "set `unit-environment: true` in the manifest")
		}
		if !s.inRuntimeDir(value) || bookkeeping.MatchString(value) {
			continue
		}
		if info, err := os.Stat(value); err == nil && info.Mode().IsRegular() {
			s.add("the variable "+key+" names "+value, preserve)
		}
	}
}

// dynamicUser looks for commands that change to the unit's dynamic user, or give files to it.
func (s *stopSurvey) dynamicUser() {
	if _, err := shell.LookupUser(s.User); !s.DynamicUser || err == nil {
		return
	}
	names := regexp.MustCompile(`\b(chown|chgrp|install|runuser|setpriv|su|sudo)\b[^;&|\n]*[\s=:"']` +
		regexp.QuoteMeta(s.User) + `([\s:"']|$)`)
	for _, c := range s.commands {
		if names.MatchString(c.Line) {
			s.add(c.Name+" names the dynamic user "+s.User, "create that user, so that systemd uses it")
		}
	}
}

// rehearse runs the checks without the unit's runtime files. That finds the files that a script reads by itself.
func (s *stopSurvey) rehearse(ctx context.Context, checks []shell.Command, running, stopped Stream) {
	for _, c := range checks {
		without := stopped.Run(ctx, c)
		if without.Failure == "" || running.Run(ctx, c).Failure != "" {
			continue
		}
		if stopped.Run(ctx, c).Failure != "" { // the first failure may have been a lost connection
			s.add(without.Failure+"; it needs a file in "+strings.Join(s.RuntimeDirs, " or "), preserve)
		}
	}
}

func hasEntries(dir string) bool {
	entries, _ := os.ReadDir(dir) // a missing directory has none
	return len(entries) > 0
}
