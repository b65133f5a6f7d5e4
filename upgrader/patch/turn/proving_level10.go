package turn

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// adoptLevel10 fills a first host's first record with the versions that protocol level 10 has proved, and the time of its open bakes.
func (k *ProofKeeper) adoptLevel10(d *draft, s model.HostStatus) error {
	for _, up := range d.Runs {
		if _, watched := d.clocks[up.RunID()]; watched && up.Bake != nil {
			d.Host.AdoptBake(up.RunID(), patch.Changes(up))
		}
	}
	_, err := ReadProofFacts(k.Records, time.Now(), func(f ProofFacts) (none struct{}, err error) {
		for _, schedule := range f.Schedules {
			progress, err := f.View.ScheduleProgress(schedule.Name)
			if err != nil {
				return none, err
			}
			if t := f.TermsOfSchedule(schedule.PatchSchedule); slices.Contains(t.First, k.Self.ID) {
				d.Host.AdoptProven(progress.Proven[PlatformAtLevel10(k.Self, s)], t.Bake)
			}
		}
		return none, nil
	})
	return err
}

// PlatformAtLevel10 returns a host's key in fsm.Proven.
func PlatformAtLevel10(m model.Member, s model.HostStatus) string {
	return s.Distribution + " " + m.Platform
}
