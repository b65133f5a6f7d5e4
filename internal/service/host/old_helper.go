package host

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/legacy"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// The root helper comes from the deb or rpm, so it may be older than theseusd. A helper at level 0 does not
// query systemd. theseusd then queries systemd itself, which works if the host has a D-Bus daemon.

const updateHelper = "install the deb or rpm of the cluster's version on this host; " +
	"without one, replace /usr/lib/theseus/theseusd (or its target, if it is a link) by that version's theseusd, " +
	"and run `systemctl try-restart theseus-service-helper.service`"

// fromOldHelper reports whether an error means that a level 0 helper does not know the operation.
func (a Response) fromOldHelper() bool {
	return a.Level == 0 && legacy.UnknownOperation(a.Error)
}

// completeOld adds the unit's state to a probe from a level 0 helper.
func (p *Probe) completeOld(ctx context.Context, m manifest.Service) {
	if p.Version == "" {
		p.NoVersion = "running-version fails or prints nothing"
	}
	if m.Unit == "" {
		return
	}
	if now, err := (unit.Unit{Name: m.Unit, Timeout: systemdLimit}).State(ctx); err == nil { // inspectForOld reports the error
		p.add(now)
	}
}

// inspectForOld does the work of Inspect in this process, for a level 0 helper, which lacks that operation.
func (s service) inspectForOld(ctx context.Context, image string) (in Inspection, err error) {
	t, err := s.tree(image)
	if err != nil {
		return in, err
	}
	in.addRecipe(t.Manifest)
	s.addEnv(&in)
	if err := s.addDropped(&in, image); err != nil {
		return in, err
	}
	lacks := "try the new manifest's commands, follow a new key list without a package, or prove which files the service runs"
	if t.Manifest.Unit != "" {
		survey, err := unit.Unit{Name: t.Manifest.Unit, Timeout: time.Minute}.Survey(ctx)
		if err != nil {
			in.add(pass.FindingHelper, model.Soft, "the root helper is older than theseusd, and would leave the units stopped that depend on "+t.Manifest.Unit+
				"; theseusd cannot look for them ("+err.Error()+")", updateHelper)
		}
		s.addSurvey(&in, survey)
	}
	if len(in.Companions) > 0 {
		in.add(pass.FindingHelper, model.Hard, "the root helper is older than theseusd, and cannot stop and start "+strings.Join(in.Companions, ", ")+" with the service", updateHelper)
		in.Companions = nil
	}
	in.add(pass.FindingHelper, model.Advice, "the root helper is older than theseusd, and does not "+lacks, updateHelper)
	return in, nil
}

// addUnknownCommands refuses a switch that needs a command which a helper below systemLevel cannot run. The
// current tree counts too, because a revert runs its after-start.
func (s service) addUnknownCommands(in *Inspection, image string) {
	next, _ := s.tree(image) // ignore the errors: the inspection has just read both records
	current, _ := s.readCurrent()
	for _, c := range slices.Concat(slices.Sorted(maps.Keys(next.Manifest.Commands)), slices.Sorted(maps.Keys(current.Manifest.Commands))) {
		if manifest.Level8(string(c)) != "" {
			in.add(pass.FindingHelper, model.Hard, "the root helper is older than theseusd, and cannot run the manifest's "+string(c), updateHelper)
			return
		}
	}
}
