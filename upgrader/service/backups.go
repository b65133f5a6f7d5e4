package service

import (
	"context"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathBackups asks a member for the backups of a service on its host.
const pathBackups = "/service/backups"

func (a *Agent) answerBackups(_ context.Context, service string) ([]model.StoredBackup, error) {
	if !records.ValidName.MatchString(service) {
		return nil, model.Problemf(model.Malformed, "%.64q is not the name of a service", service)
	}
	return deploy.ListBackups(records.Service{Root: a.ServiceRoot, Name: service})
}

// askBackups asks all hosts of a service at once. The answers are keyed by member ID.
func askBackups(ctx context.Context, c peer.Caller, members map[string]model.Member,
	service string) map[string]model.HostBackups {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	return local.AskAll(members, func(id string) (answer model.HostBackups, keep bool) {
		if members[id].Instance(service) == nil {
			return answer, false
		}
		if err := c.Call(ctx, id, pathBackups, service, &answer.Backups); err != nil {
			answer = model.HostBackups{BackupsUnknown: ledger.Brief(peer.Silence(err))}
		}
		return answer, true
	})
}

// Backups returns the backups of a service, by member name.
func (a *Agent) Backups(ctx context.Context, service string) (map[string]model.HostBackups, error) {
	p, err := a.Look()
	if err != nil {
		return nil, err
	}
	byName := map[string]model.HostBackups{}
	for id, answer := range askBackups(ctx, a.Cluster, p.Members, service) {
		byName[p.Members[id].Name] = answer
	}
	return byName, nil
}
