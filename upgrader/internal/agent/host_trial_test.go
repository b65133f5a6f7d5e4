package agent_test

import (
	"context"
	"testing"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/boot"
	"github.com/theseusd/theseus/model"
)

// fakeLoader is the boot loader of a host that runs kernel 6.1.
type fakeLoader struct {
	offers       bool // kernel 6.2 is installed, and is not the default yet
	panics       bool
	fails        map[boot.Step]string
	stage        boot.Stage
	armed, timer bool
}

func (l *fakeLoader) describe(n *host.Needs) {
	if !l.offers {
		return
	}
	n.Boot.Kernel = "6.1"
	n.Trial = host.Trial{Status: boot.Status{Stage: l.stage, Fallback: "6.1", Candidate: "6.2"}, Wanted: l.stage != boot.Failed}
	switch l.stage {
	case boot.OnTrial:
		n.Boot.Kernel = "6.2"
	case boot.Unpinned, boot.Untried:
		n.Reboot = model.NeedYes
	}
}

func (l *fakeLoader) start() {
	switch {
	case l.stage == boot.Unpinned:
		l.offers = false
	case l.armed && !l.panics:
		l.stage = boot.OnTrial
	case l.armed || l.stage == boot.OnTrial:
		l.stage = boot.Failed
	}
	l.armed = false
	l.timer = l.stage == boot.OnTrial
}

func (s fakeSystem) AwaitsContact() bool {
	defer s.lock()()
	return s.system.loader.timer
}

func (s fakeSystem) Trial(_ context.Context, step boot.Step) (host.Result, error) {
	defer s.lock()()
	l := &s.system.loader
	if l.fails[step] != "" || s.life.Err() != nil {
		return host.Result{Failure: l.fails[step]}, s.life.Err()
	}
	switch step {
	case boot.StepPin:
		l.stage = boot.Untried
	case boot.StepArm:
		l.armed = l.stage == boot.Untried
	case boot.StepDisarm:
		l.timer = false
	case boot.StepAccept:
		l.offers = l.stage != boot.OnTrial
	case boot.StepSettle:
		l.armed = false
	}
	return host.Result{}, s.note(string(step))
}

func (w *world) withNewKernel(name string) *fakeLoader {
	l := &w.host(name).system.loader
	l.offers = true
	return l
}

func TestTrial_GoodKernel(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.withNewKernel("n2")
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		w.expectStory("n2", "pin check@old drain@old [leaving] safe-to-stop@old stop patch arm reboot "+
			"start [probation] undrain@old accept [done]")
	})
}
