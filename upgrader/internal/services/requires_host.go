package services

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// This file measures one host for the requirements of a package. It needs no root.

// pathNeeds asks a member whether its host meets a package's requirements for one service.
const pathNeeds = "/upgrade/service-needs"

type needsQuestion struct {
	Service string `json:"service"`
	Memory  int64  `json:"memory,omitempty"` // bytes that the host must have
	Disk    int64  `json:"disk,omitempty"`   // bytes that must be free beside the service's trees
	// Backups are the directories of the runs of the backup command that have succeeded, on any host.
	Backups []string `json:"backups,omitempty"`
}

type needsAnswer struct {
	Findings   []model.Finding `json:"findings"`
	LastBackup time.Time       `json:"lastBackup,omitzero"`
}

func (a *Agent) answerNeeds(_ context.Context, q needsQuestion) (needsAnswer, error) {
	if !records.ValidName.MatchString(q.Service) {
		return needsAnswer{}, model.Problemf(model.Malformed, "%.64q is not the name of a service", q.Service)
	}
	return measure(records.Service{Root: a.ServiceRoot, Name: q.Service}, q), nil
}

func measure(s records.Service, q needsQuestion) (answer needsAnswer) {
	here := preflight.Here(s.StateDir())
	answer.Findings = here.Memory(uint64(max(q.Memory, 0)))
	if q.Disk > 0 {
		answer.Findings = append(answer.Findings, here.Room(uint64(q.Disk))...)
	}
	last, err := lastBackup(s.Backups(), q.Backups)
	if err != nil {
		answer.Findings = append(answer.Findings, model.Finding{Name: preflight.Backup, Severity: model.Advice,
			What:   fmt.Sprintf("the backups of %s cannot be listed: %v", s.Name, err),
			Remedy: "let theseusd list that directory"})
	}
	answer.LastBackup = last
	return answer
}

// madeForCommand matches the name of a directory that Theseus has made for the backup command.
var madeForCommand = lazyregexp.New(`^\d{8}T\d{6}Z-\d+$`)

// lastBackup returns when the newest backup in dir was written, or the zero time. The directory of a failed backup
// command stays there, so such directories count only if succeeded has them. Any other entry is an operator's.
func lastBackup(dir string, succeeded []string) (last time.Time, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return last, nil
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if madeForCommand.MatchString(e.Name()) && !slices.Contains(succeeded, path) {
			continue
		}
		info, err := os.Stat(path)
		if err != nil {
			continue // a dangling link, or deleted since the listing
		}
		empty := !info.IsDir() && info.Size() == 0
		if !empty && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last, err
}
