package simulation

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// fakeHost is a host.Host without a root helper: the daemon's exit interrupts a switch.
type fakeHost struct{ *process }

func (fakeHost) Drift(context.Context, string) ([]string, error)               { return nil, nil }
func (fakeHost) Log(context.Context, string) (log model.LogExcerpt, err error) { return log, nil }
func (fakeHost) Present(context.Context, host.Place) string                    { return "" }
func (fakeHost) Prune(context.Context, string, []string) error                 { return nil }

func (fakeHost) TryClients(context.Context, string, manifest.CheckSelection) (manifest.CheckReport, error) {
	return manifest.CheckReport{}, nil
}

func (fakeHost) Inspect(context.Context, string, string) (host.Inspection, error) {
	return host.Inspection{}, nil
}

// with calls do with a service's instance, under the world's lock.
func (h fakeHost) with(ctx context.Context, service string, do func(*instance)) error {
	i := slices.IndexFunc(h.w.services, func(b model.ServiceBuild) bool { return b.Name == service })
	l := laneService + lane(i)
	if l >= laneCall {
		l = lane(2*i+1) * 8 * lanes // beyond the lanes of all members, and between those of process.Call
	}
	if err := h.pause(ctx, l); err != nil {
		return err
	}
	defer h.w.lock()()
	if time.Now().Before(h.w.helperDown[h.m]) {
		return errHelperDown
	}
	if i >= len(h.m.instances) {
		return model.Problemf(model.NotFound, "%s is not adopted", service)
	}
	do(h.m.instances[i])
	return nil
}

func (h fakeHost) Services(ctx context.Context, _ ...string) (all []host.Service, err error) {
	if err := h.pause(ctx, laneList); err != nil {
		return nil, err
	}
	defer h.w.lock()()
	for i, in := range h.m.instances {
		b := h.w.services[i]
		all = append(all, host.Service{Name: b.Name, Version: versionOf(in.image), Image: in.image, Kept: in.kept, Installed: slices.Clone(in.installed),
			Earlier: slices.Clone(in.left), Held: in.held, Hold: in.hold, Switching: in.intent != "", Timeout: b.Timeout, ProbeLimit: time.Second, Threshold: 1, Commands: b.Commands, MaxUnavailable: b.MaxUnavailable})
	}
	return all, nil
}

func (h fakeHost) Install(context.Context, io.ReaderAt, int64, []model.KeyList) error {
	defer h.w.lock()()
	h.w.note(h.m.id, "host install")
	for i, in := range h.m.instances {
		for _, up := range h.w.Runs {
			if b := up.Archive.Build(h.w.services[i].Name); b != nil && !slices.Contains(in.installed, b.Image) {
				in.installed = append(in.installed, b.Image)
			}
		}
	}
	return nil
}

func (h fakeHost) Probe(ctx context.Context, service string) (p host.Probe, err error) {
	err = h.with(ctx, service, func(in *instance) {
		p = host.Probe{Image: in.image, Process: fmt.Sprint(in.starts), Down: in.flaw == failsStart, Starting: in.stopped || time.Since(in.started) < startTime}
		if p.Healthy = in.healthy(); p.Healthy {
			p.Version, p.Leader = versionOf(in.image), in.leads
			p.Cluster = in.cluster
			if in.cluster == "" && h.w.databases != nil {
				p.ClusterFrom = model.ClusterFromNowhere
			}
		} else {
			p.Reason = "no answer"
			p.StoppedByHand = in.stoppedByHand
			p.Down = p.Down && !in.held
		}
	})
	return p, err
}

func (h fakeHost) Run(ctx context.Context, service, image string, c manifest.Command) (r host.Result, err error) {
	err = h.with(ctx, service, func(in *instance) {
		if c != manifest.SafeToStop && c != manifest.Check {
			h.w.note(h.m.id, "host", string(c), service)
		}
		if h.w.current.kind.ofHosts() && (c == manifest.Drain || c == manifest.HandOver) {
			h.w.checkNeeded(in, "runs "+string(c)+" of")
		}
		all := h.w.peers(in)
		switch c {
		case manifest.Check:
			if h.w.flaws[image] == failsCheck || !slices.Contains(in.installed, image) {
				r.Failure = "check failed"
			}
		case manifest.SafeToStop:
			if size := len(all); size > 2 && len(slices.DeleteFunc(all, func(o *instance) bool { return o == in || !o.healthy() })) <= size/2 {
				r.Failure = "no quorum without it"
			}
		case manifest.Backup:
			r.Backup = "/backup"
			if h.w.hasOutages() {
				r.Backup = h.w.backUp(in, model.BackupForUpgrade).Backup
			}
		case manifest.Drain, manifest.Undrain:
			in.drained = c == manifest.Drain
		case manifest.Prepare, manifest.Unprepare:
			for _, peer := range all {
				peer.prepared = c == manifest.Prepare
			}
		case manifest.HandOver:
			h.w.failOver(all, 0)
		}
	})
	if d := h.w.drainTime; c == manifest.Drain && d > 0 && !sleep(ctx, d) {
		return r, ctx.Err()
	}
	return r, err
}

func (h fakeHost) Switch(ctx context.Context, service, image string) (host.Result, error) {
	err := h.with(ctx, service, func(in *instance) {
		if in.held {
			h.w.fail("%s switches %s while it is held", h.m.id, service)
		}
		h.w.note(h.m.id, "host switch", image)
		h.w.checkSwitch(in, image)
		h.w.checkExpanded(in, image)
		h.w.checkRelease(in, image)
		in.intent = image
		in.switches++
	})
	if err != nil {
		return host.Result{}, err
	}
	sleep(h.ctx, tick+10*time.Millisecond)
	return h.Resume(h.ctx, service)
}

func (h fakeHost) Return(ctx context.Context, service, image string) (host.Result, error) {
	return h.Switch(ctx, service, image)
}

func (fakeHost) Affordable(_ string, images []string) ([]string, error) { return images, nil }

func (h fakeHost) Resume(ctx context.Context, service string) (host.Result, error) {
	return host.Result{}, h.with(ctx, service, func(in *instance) {
		if in.intent != "" {
			h.w.finishSwitch(in)
		}
	})
}
