package services

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/peer"
)

// An operator may repeat an offline migration without an outage, as after a restore. The instances are then likely
// to be unhealthy whether they run or not, so their hosts are asked for the state of the units.

// pathStopped asks a member whether the unit of a service is down.
const pathStopped = "/service/stopped"

func (m *Migrator) answerStopped(ctx context.Context, service string) (bool, error) {
	p, err := m.Host.Probe(ctx, service)
	return p.Down, err
}

// mayRunError keeps an offline migration from beginning.
type mayRunError struct{ service, hosts string }

func (e mayRunError) Error() string {
	return fmt.Sprintf("it has not begun, because %s is not known to be stopped on %s: "+
		"stop it on every host, and run the migration again", e.service, e.hosts)
}

// Final makes the job wait for an operator.
func (mayRunError) Final() bool { return true }

// checkStopped returns a mayRunError unless all instances of a job's next cluster are down.
func (m *Migrator) checkStopped(ctx context.Context, s *model.ServiceJob, members map[string]model.Member) error {
	var running []string
	for id, member := range members {
		in := member.Instance(s.Service)
		if in != nil && in.InCluster(s.Clusters[0].Cluster) && !m.stoppedOn(ctx, id, *in) {
			running = append(running, member.Name)
		}
	}
	if len(running) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	slices.Sort(running)
	return mayRunError{s.Service, natural.List(running, 10)}
}

func (m *Migrator) stoppedOn(ctx context.Context, member string, in model.Instance) (stopped bool) {
	ctx, cancel := context.WithTimeout(ctx, in.Timeout+peer.Limit)
	defer cancel()
	err := m.Cluster.Call(ctx, member, pathStopped, in.Service, &stopped)
	return err == nil && stopped
}
