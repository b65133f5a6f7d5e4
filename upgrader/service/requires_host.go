package service

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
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
	last, err := deploy.NewestBackup(s, q.Backups)
	if err != nil {
		answer.Findings = append(answer.Findings, model.Finding{Name: preflight.Backup, Severity: model.Advice,
			What:   fmt.Sprintf("the backups of %s cannot be listed: %v", s.Name, err),
			Remedy: "let theseusd list that directory"})
	}
	answer.LastBackup = last
	return answer
}
