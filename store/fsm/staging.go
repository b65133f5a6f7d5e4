package fsm

import (
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// StageAnnounce announces the upload of a package.
type StageAnnounce struct {
	Staging model.Staging `json:"staging"`
}

// StageVote is a member's answer to the announcement, or its attestation.
type StageVote struct {
	ID     string     `json:"id"`
	Member string     `json:"member"`
	Vote   model.Vote `json:"vote"`
}

// StageRef names a staging, to renew its lease or to report that all its chunks are in the log.
type StageRef struct {
	ID string `json:"id"`
}

// StageCommit turns a staging that every member attested into a staged upgrade.
type StageCommit struct {
	ID      string        `json:"id"`
	Upgrade model.Upgrade `json:"upgrade"`
}

func stageOps() map[Op]op {
	vote := StageVote{ID: "sample", Member: "sample"}
	return map[Op]op{
		OpStageAnnounce: with(announce, StageAnnounce{Staging: model.Staging{ID: "sample"}}),
		OpStageAnswer:   with(answerStage, vote),
		OpStageRenew:    with(renewStage, StageRef{ID: "sample"}),
		OpStageSeal:     with(sealStage, StageRef{ID: "sample"}),
		OpStageAttest:   with(attestStage, vote),
		OpStageCommit:   with(commitStage, StageCommit{ID: "sample"}),
		OpStageDrop:     with(dropStage, StageRef{ID: "sample"}),
	}
}

// announce starts a staging. There is only one at a time.
func announce(e entry, c StageAnnounce) error {
	if err := mayStage(e, c.Staging.Archive); err != nil {
		return err
	}
	return e.put(bucketRecords, keyStaging, c.Staging)
}

// mayStage refuses a new upgrade until the previous one has finished, has no open turn and is completed.
// Otherwise staging would silently make it impossible to roll back the previous upgrade. A separate package has a place of
// its own, and may wait there beside a soak that its start will end.
func mayStage(e entry, a model.Archive) error {
	r, err := NewView(e.tx).Recorded("")
	if err != nil {
		return err
	}
	if e.has(keyStaging) {
		return ErrConflict
	}
	all, err := NewView(e.tx).runsAndRelease()
	for _, u := range all {
		open := u.Phase != model.PhaseFinished || u.Turn != nil || behaviourAt(r.Level).stageNeedsCompletion && !u.Completed
		inTheWay := !Keyed(r.Level, u)
		if Separate(r.Level, a) {
			inTheWay = Rivals(r.Level, a, u.Archive) && !service.Supersedable(u)
		}
		if open && inTheWay {
			return ErrConflict
		}
	}
	return err
}

// changeStaging changes the staging, if it has the given ID.
func changeStaging(e entry, id string, change func(*model.Staging) error) error {
	s, ok, err := get[model.Staging](e.tx, bucketRecords, keyStaging)
	if err != nil {
		return err
	}
	if !ok || s.ID != id {
		return ErrConflict
	}
	if err := change(&s); err != nil {
		return err
	}
	return e.put(bucketRecords, keyStaging, s)
}

func answerStage(e entry, c StageVote) error {
	return changeStaging(e, c.ID, func(s *model.Staging) error {
		s.Answers = voted(s.Answers, c)
		return nil
	})
}

func attestStage(e entry, c StageVote) error {
	return changeStaging(e, c.ID, func(s *model.Staging) error {
		if !s.Sealed {
			return ErrConflict
		}
		s.Attests = voted(s.Attests, c)
		return nil
	})
}

func voted(votes map[string]model.Vote, c StageVote) map[string]model.Vote {
	if votes == nil {
		votes = map[string]model.Vote{}
	}
	votes[c.Member] = c.Vote
	return votes
}

func renewStage(e entry, c StageRef) error {
	return changeStaging(e, c.ID, func(s *model.Staging) error {
		s.Renewed++
		return nil
	})
}

func sealStage(e entry, c StageRef) error {
	return changeStaging(e, c.ID, func(s *model.Staging) error {
		s.Sealed = true
		return nil
	})
}

func commitStage(e entry, c StageCommit) error {
	s, ok, err := get[model.Staging](e.tx, bucketRecords, keyStaging)
	if err != nil {
		return err
	}
	if !ok || s.ID != c.ID || s.Archive.Digest != c.Upgrade.Archive.Digest {
		return ErrConflict
	}
	if err := e.drop(bucketRecords, keyStaging); err != nil {
		return err
	}
	if err := vacate(e); err != nil {
		return err
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	event := model.LineEvent{Kind: model.LinePhase, Phase: model.PhaseStaged}
	for _, line := range c.Upgrade.Transcript {
		if b.typedLines {
			c.Upgrade.Events, event = append(c.Upgrade.Events, event), model.LineEvent{Kind: model.LineNote}
		}
		_, text, _ := strings.Cut(line, " ") // drop the line's timestamp
		if err := e.addLine(c.Upgrade, "", text); err != nil {
			return err
		}
	}
	if err := takeOutage(e, &c.Upgrade); err != nil {
		return err
	}
	if b.separatesServices && kind.Ships(c.Upgrade.Archive) {
		if !validRunID(c.Upgrade.ID) {
			return ErrInvalid
		}
		return addSeparate(e, c.Upgrade)
	}
	return e.putStaged(c.Upgrade)
}

func dropStage(e entry, c StageRef) error {
	s, ok, err := get[model.Staging](e.tx, bucketRecords, keyStaging)
	if err != nil {
		return err
	}
	if !ok || s.ID != c.ID {
		return ErrConflict
	}
	return e.drop(bucketRecords, keyStaging)
}
