package journal

import (
	"encoding/json"
	"errors"
	"path/filepath"

	"github.com/theseusd/theseus/model"
)

// Service is the state of a service's turn, kept on the host so that it is available when the cluster is not. Each
// service has one file in the data directory, from the drain until the turn is over and the instance is
// undrained.
type Service struct {
	Turn string `json:"turn"` // see TurnKey
	// Undrain is the image whose undrain command is still to run, or "".
	Undrain string `json:"undrain,omitempty"`
	// Drained identifies the process that was drained, or is "" if that is not known.
	Drained string `json:"drained,omitempty"`
	Stage   Stage  `json:"stage,omitempty"`
	// AfterStart is set from a switch until the after-start command has run.
	AfterStart bool `json:"after-start,omitempty"`
	// Neighbours are the other services of the host that were healthy before the stop.
	Neighbours []string `json:"neighbours,omitempty"`
	Path       Path     `json:"path,omitzero"`
	// OwnTest says when the healthy command of host.yaml has passed before the stop.
	OwnTest OwnTestStage `json:"own-test,omitempty"`
	// Failure is why the turn has reached one of the failed stages. It is then never resumed.
	Failure string      `json:"failure,omitempty"`
	Fault   model.Fault `json:"fault,omitzero"` // of Failure
}

// Stage says how far the switch of a turn has come. It is "" before the switch.
type Stage string

// The stages of a switch.
const (
	StageSwitching   Stage = "switching"    // the host was asked to switch
	StageResumed     Stage = "resumed"      // that switch was found unfinished; the host finishes it, so a restart is not asked for again
	StageSwitched    Stage = "switched"     // the service was started from the turn's tree
	StageFailedEarly Stage = "failed-early" // the service is not on the turn's tree
	StageFailed      Stage = "failed"       // it is on that tree
	StageFailedBuild Stage = "failed-build" // and the new version is the cause
)

// UnmarshalJSON also reads the flags that protocol levels up to 8 have in place of Stage.
func (j *Service) UnmarshalJSON(raw []byte) error {
	type plain Service
	var old struct{ Begun, Resumed, Switched, Blame bool }
	if err := errors.Join(json.Unmarshal(raw, (*plain)(j)), json.Unmarshal(raw, &old)); err != nil || j.Stage != "" {
		return err
	}
	switch {
	case old.Blame:
		j.Stage = StageFailedBuild
	case j.Failure != "" && old.Switched:
		j.Stage = StageFailed
	case j.Failure != "":
		j.Stage = StageFailedEarly
	case old.Switched:
		j.Stage = StageSwitched
	case old.Resumed:
		j.Stage = StageResumed
	case old.Begun:
		j.Stage = StageSwitching
	}
	return nil
}

// ServicePath returns the file of a service's journal.
func (d Dir) ServicePath(service string) string {
	return filepath.Join(string(d), "service-"+service+".json")
}

// ReadService returns the zero journal if there is none.
func (d Dir) ReadService(service string) (j Service, err error) {
	return Read[Service](d.ServicePath(service), "run the manifest's undrain by hand")
}

// WriteService replaces a service's journal.
func (d Dir) WriteService(service string, j Service) error {
	return Write(d.ServicePath(service), j)
}
