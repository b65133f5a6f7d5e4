package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// servicePackage returns a signed package of the example service.
func (t *trial) servicePackage(ctx context.Context, version, fault string, fields ...string) (string, error) {
	cli, key, err := t.artifacts.tools(ctx)
	if err != nil {
		return "", err
	}
	fields = append(fields, "timeout: 20s", "rollback: "+t.service.rollback)
	if t.turns != nil {
		fields = append(fields, recordingCommands...)
	}
	if t.limit > 1 { // only the limit protects the service's quorum
		fields = append(fields, fmt.Sprint("max-unavailable: ", t.limit), "leader:", "hand-over:", "safe-to-stop:")
	}
	return t.artifacts.builder.KVPackage(ctx, cli, key, lab.KVBuild{Version: version, Fault: fault, Fields: fields})
}

// startService starts and adopts the service, and starts a client that writes to it.
func (t *trial) startService(ctx context.Context) error {
	program, err := t.artifacts.builder.KVProgram(ctx)
	if err != nil {
		return err
	}
	key, err := t.artifacts.key(ctx)
	if err != nil {
		return err
	}
	adopted, err := t.servicePackage(ctx, kvOld, "")
	if err != nil {
		return err
	}
	s := t.service
	if s.kv, err = t.c.StartKV(ctx, program, kvOld); err != nil {
		return err
	}
	if err := s.kv.Adopt(ctx, adopted, key+".pub"); err != nil {
		return err
	}
	s.load = s.kv.StartLoad(ctx, pace)
	return nil
}

// serviceRuns waits until every instance is healthy, undrained and running one of versions. Its files and the
// cluster's report must show the same version.
func (t *trial) serviceRuns(ctx context.Context, outcome string, versions ...string) error {
	kv := t.service.kv
	return withinMinute(ctx, "the instances to run "+strings.Join(versions, " or "), func(ctx context.Context) (bool, error) {
		var shown model.Service
		if err := errors.Join(kv.AwaitHealthy(ctx), t.c.Get(ctx, t.c.Members[0], "/api/v3/services/kv", &shown)); err != nil {
			return false, err
		}
		for i, running := range kv.Versions(ctx) {
			h := kv.Hosts[i]
			files, err := os.ReadFile(h.Root() + "/opt/kv/release")
			if err != nil {
				return false, err
			}
			if m := shown.Members[i]; !slices.Contains(versions, running) || strings.TrimSpace(string(files)) != running || m.Version != running || !m.Healthy || len(m.Issues) > 0 {
				return false, fmt.Errorf("the outcome is %s, and %s runs %s from the files of %s, and is shown as %+v", outcome, h.Name, running, files, m)
			}
		}
		return true, nil
	})
}

// judgeService checks the service at the end of a run.
func (t *trial) judgeService(ctx context.Context, outcome string) error {
	s, versions := t.service, []string{kvNew}
	if t.turns != nil {
		versions[0] = t.turns.path[len(t.turns.path)-1]
	}
	if !strings.HasSuffix(outcome, "finished") {
		versions = append(versions, kvOld)
	}
	err := t.serviceRuns(ctx, outcome, versions...)
	s.load.Stop()
	if len(s.load.TwoDown) > 0 && !s.outages && t.limit == 1 {
		err = errors.Join(err, fmt.Errorf("two instances were down: %q", s.load.TwoDown))
	}
	if s.load.Acknowledged == 0 {
		err = errors.Join(err, errors.New("the service acknowledged no write"))
	}
	return errors.Join(err, s.load.Lost(ctx), s.revertedPastPoint())
}

var kvStart = regexp.MustCompile(`(?m)^(\S+ \S+) kv (\S+) listens on`)

// revertedPastPoint returns an error if, under the rule until-last, an instance started the old version after
// all instances were on the new one. It reads the supervisors' logs.
func (s *service) revertedPastPoint() error {
	if s.rollback != "until-last" {
		return nil
	}
	type start struct {
		at            time.Time
		host, version string
	}
	var starts []start
	for _, h := range s.kv.Hosts {
		log, err := os.ReadFile(filepath.Join(h.Dir, "kv.log"))
		if err != nil {
			return err
		}
		for _, match := range kvStart.FindAllStringSubmatch(string(log), -1) {
			at, err := time.Parse("2006/01/02 15:04:05.000000", match[1])
			if err != nil {
				return err
			}
			starts = append(starts, start{at, h.Name, match[2]})
		}
	}
	if len(starts) < size {
		return fmt.Errorf("the supervisors logged only %d starts", len(starts))
	}
	slices.SortFunc(starts, func(a, b start) int { return a.at.Compare(b.at) })
	upgraded := map[string]bool{}
	for _, one := range starts {
		switch {
		case one.version == kvNew:
			upgraded[one.host] = true
		case len(upgraded) == size:
			return fmt.Errorf("%s started %s at %s, after the point of no return", one.host, one.version, one.at)
		default:
			delete(upgraded, one.host)
		}
	}
	return nil
}
