package fsm

import "cmp"

// Protocol level 10 follows a schedule's refusals in ScheduleProgress. From ServingLevel on, the proposer puts them into its attempt.

func noteOpening(e entry, schedule, closes string) error {
	serving, err := atServingLevel(NewView(e.tx))
	if err != nil {
		return err
	}
	return changeProgress(e, schedule, func(p *ScheduleProgress) {
		p.Trying = cmp.Or(p.Trying, closes)
		p.Ready = false
		if serving {
			p.Trying = ""
		}
	})
}

// noteReady records that the cause of a schedule's last refusal is gone.
func noteReady(e entry, schedule string) error {
	s, err := NewView(e.tx).namedSchedule(schedule)
	if err != nil {
		return err
	}
	if s == nil || s.Last == nil || s.Last.Wait == nil {
		return changeProgress(e, schedule, func(p *ScheduleProgress) { p.Ready = true })
	}
	s.Last.Wait = nil
	return e.put(bucketRecords, scheduleKey(schedule), s)
}
