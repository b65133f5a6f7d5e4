package patch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

var errNoSchedule = model.Problemf(model.NotFound, "there is no patch schedule: set one with `theseus host schedule \"Sun 02:00-05:00\"`").About("hosts", "schedule")

// scheduleLimit is the number of schedules.
const scheduleLimit = 32

// NamedSchedule returns a patch schedule. The default one has the name "". The error is NotFound if there is none.
func (s *Service) NamedSchedule(name string) (model.PatchScheduleStatus, error) {
	all, err := s.Schedules()
	for _, status := range all {
		if status.Name == name {
			return status, err
		}
	}
	return model.PatchScheduleStatus{}, cmp.Or(err, noSchedule(name))
}

func noSchedule(name string) error {
	if name == "" {
		return errNoSchedule
	}
	return model.Problemf(model.NotFound, "there is no patch schedule %.70q: `theseus host schedule` lists them", name).About("hosts", "schedule")
}

// Schedules returns all patch schedules, sorted by name.
func (s *Service) Schedules() ([]model.PatchScheduleStatus, error) {
	return turn.ReadProofFacts(s.Records, time.Now(), func(f turn.ProofFacts) ([]model.PatchScheduleStatus, error) {
		all, err := schedulesOf(f)
		for i, one := range all {
			f.Schedules[i].Waits = one.Waits
			f.Schedules[i].Next = one.Next
		}
		return f.Schedules, err
	})
}

func (s *Service) readSchedules() ([]model.PatchScheduleStatus, error) {
	return fsm.Read(s.Records, (*fsm.View).PatchSchedules)
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// SetSchedule sets or replaces the patch schedule with that name, and its open runs follow. An unchanged one is not written.
func (s *Service) SetSchedule(ctx context.Context, schedule model.PatchSchedule, by string) (err error) {
	schedule, err = storedSchedule(schedule)
	if err != nil {
		return err
	}
	p, err := s.Look()
	if err != nil {
		return err
	}
	if err := checkScheduled(p, schedule); err != nil {
		return err
	}
	if err := s.Cluster.ReadIndex(ctx); err != nil {
		return err
	}
	others, err := s.readSchedules()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(others, func(old model.PatchScheduleStatus) bool { return sameSchedule(old.PatchSchedule, schedule) }) {
		return nil
	}
	others = slices.DeleteFunc(others, func(old model.PatchScheduleStatus) bool { return old.Name == schedule.Name })
	if len(others) >= scheduleLimit {
		return model.Problemf(model.Refused, "there are %d schedules, which is the limit: remove one with `theseus host schedule off --name NAME`",
			len(others))
	}
	if err := s.Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &schedule, By: by}); err != nil {
		return err
	}
	return s.followSchedule(ctx, schedule)
}

// storedSchedule returns a schedule with its window and its durations in the forms that every release reads.
func storedSchedule(schedule model.PatchSchedule) (model.PatchSchedule, error) {
	text, err := timetext.NormalWindow(schedule.Window)
	if err == nil {
		_, err = timetext.ParseWindow(text)
	}
	if err != nil {
		return schedule, model.Problemf(model.Malformed, "%v", err)
	}
	schedule.Window = text
	if schedule.Options != nil {
		schedule.Options = respelled(*schedule.Options, timetext.ShortDuration)
	}
	return schedule, nil
}

// respelled returns the options with each duration rewritten.
func respelled(o model.PatchOptions, spell func(string) string) *model.PatchOptions {
	values := spec.RespellOptions(option.Of(&o), spell)
	o.More = maps.Clone(o.More)
	values.Fill(&o)
	return &o
}

func sameSchedule(a, b model.PatchSchedule) bool {
	encoded := func(s model.PatchSchedule) string {
		s.Options = respelled(*cmp.Or(s.Options, &model.PatchOptions{}), timetext.InHours)
		text, _ := json.Marshal(s) // cannot fail for this type
		return string(text)
	}
	return encoded(a) == encoded(b)
}

// RemoveSchedule removes the default patch schedule, if there is one. A patch that the schedule has already started
// continues.
func (s *Service) RemoveSchedule(ctx context.Context, by string) error {
	if err := s.Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{By: by}); !errors.Is(err, fsm.ErrNotFound) {
		return err
	}
	return nil
}

// RemoveNamedSchedule is like RemoveSchedule, but an unknown name is an error, since the schedule that was meant would go on.
func (s *Service) RemoveNamedSchedule(ctx context.Context, name, by string) error {
	if _, err := s.NamedSchedule(name); err != nil {
		return err
	}
	return s.Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{Remove: name, By: by})
}
