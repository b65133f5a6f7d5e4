package agent

import (
	"encoding/json"
	"errors"
	"path/filepath"
)

// journal is the state of a turn, kept on the host so that it is available when the cluster is not. Each
// service has one file in the data directory, from the drain until the turn is over and the instance is
// undrained.
type journal struct {
	Turn string `json:"turn"` // see turnKey
	// Undrain is the image whose undrain command is still to run, or "".
	Undrain string `json:"undrain,omitempty"`
	Stage   stage  `json:"stage,omitempty"`
	// AfterStart is set from a switch until the after-start command has run.
	AfterStart bool `json:"after-start,omitempty"`
	// Neighbours are the other services of the host that were healthy before the stop.
	Neighbours []string `json:"neighbours,omitempty"`
	// Failure is why the turn has reached one of the failed stages. It is then never resumed.
	Failure string `json:"failure,omitempty"`
}

// stage says how far the switch of a turn has come. It is "" before the switch.
type stage string

const (
	stageSwitching   stage = "switching"    // the host was asked to switch
	stageResumed     stage = "resumed"      // that switch was found unfinished; the host finishes it, so a restart is not asked for again
	stageSwitched    stage = "switched"     // the service was started from the turn's tree
	stageFailedEarly stage = "failed-early" // the service is not on the turn's tree
	stageFailed      stage = "failed"       // it is on that tree
	stageFailedBuild stage = "failed-build" // and the new version is the cause
)

// UnmarshalJSON also reads the flags that protocol levels up to 8 have in place of Stage.
func (j *journal) UnmarshalJSON(raw []byte) error {
	type plain journal
	var old struct{ Begun, Resumed, Switched, Blame bool }
	if err := errors.Join(json.Unmarshal(raw, (*plain)(j)), json.Unmarshal(raw, &old)); err != nil || j.Stage != "" {
		return err
	}
	switch {
	case old.Blame:
		j.Stage = stageFailedBuild
	case j.Failure != "" && old.Switched:
		j.Stage = stageFailed
	case j.Failure != "":
		j.Stage = stageFailedEarly
	case old.Switched:
		j.Stage = stageSwitched
	case old.Resumed:
		j.Stage = stageResumed
	case old.Begun:
		j.Stage = stageSwitching
	}
	return nil
}

func (a *Agent) journalPath(service string) string {
	return filepath.Join(a.DataDir, "service-"+service+".json")
}

// readJournal returns the zero journal if there is none.
func (a *Agent) readJournal(service string) (j journal, err error) {
	return readState[journal](a.journalPath(service), "run the manifest's undrain by hand")
}

func (a *Agent) writeJournal(service string, j journal) error {
	return writeState(a.journalPath(service), j)
}

// noteResumed is called before an unfinished switch is resumed.
func (a *Agent) noteResumed(service string, j *journal) {
	if j.Stage == stageSwitching {
		j.Stage = stageResumed
		_ = a.writeJournal(service, *j) // the service may be down and must start; a failure costs one more restart
	}
}
