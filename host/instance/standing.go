package instance

import (
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// Standing is the place of an instance in its cluster.
type Standing struct {
	Name, Unit, Version string
	Cluster             string // "" if it is unknown
	Healthy, Leader     bool
	// Spare says whether the cluster can spare the instance. It is unknown if the instance is unhealthy, or has no safe-to-stop.
	Spare     model.Need
	Reason    string `json:",omitempty"` // why it is unhealthy, or cannot be spared
	NoRestart string `json:",omitempty"` // the failure of its check command
}

// Standing runs the probes of a manifest, and its commands cluster, check and safe-to-stop.
func (r Runner) Standing(ctx context.Context, m manifest.Service, files string) Standing {
	p := r.Probe(ctx, m)
	if m.Unit != "" {
		now, err := records.UnitOf(m).State(ctx)
		p.AddUnit(now)
		if err != nil {
			p = host.Probe{Reason: err.Error()}
		}
	}
	s := Standing{Name: m.Name, Unit: m.Unit, Version: p.Version, Healthy: p.Healthy, Leader: p.Leader, Reason: p.Reason}
	s.Spare = model.NeedUnknown
	if !s.Healthy {
		return s
	}
	s.Cluster, _ = r.askCluster(ctx, m) // the name decides nothing here
	s.NoRestart = r.Run(ctx, m, manifest.Check, "THESEUS_NEW="+files).Failure
	if m.Commands[manifest.SafeToStop] == "" {
		return s
	}
	s.Spare = model.NeedYes
	s.Reason = r.Run(ctx, m, manifest.SafeToStop).Failure
	if s.Reason != "" {
		s.Spare = model.NeedNo
	}
	return s
}
