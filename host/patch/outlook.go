package patch

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
)

// Outlook says what a reboot by hand would do to a host and its clusters.
type Outlook struct {
	MayGo    bool // no finding refuses
	Services []instance.Standing
	Findings []model.Finding
	model.HostStatus
	// Stays holds the pending updates that an undo could not take back.
	Stays []model.Staying `json:",omitempty"`
	// NoFallback says why a new kernel would get no trial boot.
	NoFallback string `json:",omitempty"`
}

// electsSafely lists the recipes whose services replace a lost leader within seconds, and lose no write.
var electsSafely = []string{"etcd", "nats", "zookeeper"}

// Outlook looks at the host, and changes nothing. It treats the services in found as if they were registered.
func (l Local) Outlook(ctx context.Context, found []manifest.Service) (o Outlook, err error) {
	l.found = found
	c, err := l.hostConfig()
	if err != nil && l.Enabled() {
		return o, err
	}
	scratch, err := apt.Scratch(installer.Manager(c))
	defer os.RemoveAll(scratch.Dir)
	if err != nil {
		return o, err
	}
	services, err := l.listRunning(ctx)
	if err != nil {
		return o, err
	}
	o.Services = make([]instance.Standing, len(services))
	var wg sync.WaitGroup
	for i, r := range services {
		wg.Go(func() { o.Services[i] = l.standing(ctx, r) })
	}
	var updatesErr error
	wg.Go(func() { updatesErr = l.previewUpdates(ctx, &o, scratch, c) })
	var in host.Inspection
	err = l.checkRebootByHand(ctx, &in, c, services)
	wg.Wait()
	for i, r := range services {
		checkStanding(&in, o.Services[i], r.manifest)
	}
	o.Findings = append([]model.Finding{}, in.Findings...)
	o.MayGo = !slices.ContainsFunc(o.Findings, model.Finding.Refuses)
	return o, errors.Join(err, updatesErr, ctx.Err())
}

func (l Local) standing(ctx context.Context, r running) instance.Standing {
	runner, err := l.runnerOf(ctx, r)
	if err != nil {
		return instance.Standing{Name: r.name, Unit: r.manifest.Unit, Spare: model.NeedUnknown, Reason: err.Error()}
	}
	return runner.Standing(ctx, r.manifest, r.files)
}

func (l Local) runnerOf(ctx context.Context, r running) (instance.Runner, error) {
	user, err := r.runAs, r.err
	if err == nil && user == "" {
		user, err = unit.Unit{Name: r.manifest.Unit, Timeout: time.Minute}.User(ctx)
	}
	if err != nil {
		return instance.Runner{}, err
	}
	return instance.NewRunner(l.Service(r.name), user, l.Member)
}

func checkStanding(in *host.Inspection, s instance.Standing, m manifest.Service) {
	switch {
	case !s.Healthy:
		in.Add(model.IgnoreUnhealthy, model.Soft, s.Name+" is not healthy, or cannot be asked: "+s.Reason,
			"`sudo theseus service test "+s.Name+"` shows its settings")
	case s.Spare == model.NeedNo:
		in.Add(model.IgnoreQuorum, model.Soft, s.Name+" cannot spare this host: "+s.Reason, "")
	case s.NoRestart != "":
		in.Add(patch.FindingCheck, model.Soft, s.Name+" is not ready for a restart: "+s.NoRestart, "")
	case s.Leader && slices.Contains(electsSafely, recipe.Of(m)):
		in.Add(service.FindingLeader, model.Advice, s.Name+" leads here, so its clients would wait for an election", "")
	case s.Leader:
		in.Add(service.FindingLeader, model.Soft, s.Name+" leads here, so its clients would wait for a failover, which may lose writes",
			"hand the leadership over first, as `theseus host reboot` does")
	case s.Spare == model.NeedUnknown:
		in.Add(model.IgnoreQuorum, model.Advice, s.Name+" has no safe-to-stop command, so its other hosts were not asked", "")
	}
}

// previewUpdates adds the host's status, and the way back from its pending updates.
func (l Local) previewUpdates(ctx context.Context, o *Outlook, scratch pkgmgr.Patch, c system.Config) (err error) {
	o.HostStatus, err = l.Status(ctx)
	if err != nil {
		return err
	}
	plan, err := l.Trial(ctx, boot.StepPlan)
	if err != nil {
		return err
	}
	o.NoFallback = plan.Failure
	pending := lists.Without(o.Packages, func(one model.PackageChange) bool { return one.LeftOut != "" })
	if len(pending) == 0 {
		return nil
	}
	if err := undo.Keep(ctx, scratch, c, undo.Kept{}, pending, nil); err != nil {
		return err
	}
	kept, _, err := undo.Prepared(scratch, c)
	o.Stays = kept.Stays()
	return err
}

// checkRebootByHand adds a finding for each piece of work that a reboot would interrupt, and each part that would not return.
func (l Local) checkRebootByHand(ctx context.Context, in *host.Inspection, c system.Config, services []running) error {
	for _, err := range []error{installer.Manager(c).CheckLocks(), kernel.CheckInhibitors(ctx)} {
		if err != nil {
			in.Add(patch.FindingBoot, model.Soft, err.Error(), "")
		}
	}
	if failure := l.runHealthy(ctx, c); failure != "" {
		in.Add(model.IgnoreUnhealthy, model.Soft, failure, "")
	}
	l.checkPackages(ctx, in, c, model.HostRun{})
	if err := checkBootFiles(ctx, in, c, model.RebootAlways); err != nil {
		return err
	}
	for _, r := range services {
		if err := r.check(ctx, in, true); err != nil {
			return err
		}
	}
	now, err := condition.Read(ctx)
	if err != nil {
		return err
	}
	if defect := now.Defects[condition.SSHDTest]; defect != "" {
		in.Add(patch.FindingBoot, model.Soft, defect, "")
	}
	units := now.Units
	if units["theseusd.service"].Active {
		in.Add(model.IgnoreQuorum, model.Advice, "theseusd was not asked about its own quorum and runs", "`theseus host reboot` does that")
	}
	known := l.knows(services)
	var byHand []string
	for _, name := range slices.Sorted(maps.Keys(units)) {
		switch u := units[name]; {
		case known(name) || !u.Active:
		case u.NoStart != "" && u.AtBoot:
			in.Add(patch.FindingBoot, model.Soft, u.NoStart, "")
		case u.ByHand:
			byHand = append(byHand, name)
		}
	}
	if len(byHand) > 0 {
		in.Add(patch.FindingBoot, model.Advice, "these units run, and would not start at boot: "+natural.List(byHand, 10), "")
	}
	return nil
}
