package service

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// KeyRelay passes the cluster's key lists to the services of this host, so that the root helper learns of a
// revoked key without waiting for the next package.
type KeyRelay struct {
	Agent *Agent
	Host  host.Config

	mu     sync.Mutex
	issues []string
}

// Run relays the lists until ctx ends.
func (k *KeyRelay) Run(ctx context.Context) error {
	return jobs.Poll(ctx, agent.RestPolls*k.Agent.Poll, k.Agent.Log, "pass the key lists to the services", k.relay)
}

func (k *KeyRelay) relay(ctx context.Context) error {
	lists, err := k.Agent.KeyLists()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	issues, err := rootcall.Open(k.Host).RelayKeys(ctx, lists)
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil && !slices.Equal(issues, k.issues) {
		k.issues = issues
		k.Agent.Loop.Wake()
	}
	return err
}

// Issues names the services whose keys are not those that the member trusts.
func (k *KeyRelay) Issues() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.issues
}
