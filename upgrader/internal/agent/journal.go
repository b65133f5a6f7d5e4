package agent

import (
	"path/filepath"
)

// journal is the state of a turn, kept on the host so that it is available when the cluster is not. Each
// service has one file in the data directory, from the drain until the turn is over and the instance is
// undrained.
type journal struct {
	Turn string `json:"turn"` // see turnKey
	// Undrain is the image whose undrain command is still to run, or "".
	Undrain  string `json:"undrain,omitempty"`
	Begun    bool   `json:"begun,omitempty"`    // this turn has asked the host to switch
	Switched bool   `json:"switched,omitempty"` // the service was started from the turn's tree
	// Resumed is set once the switch of this turn was found unfinished. The host finishes it, so a restart is not asked for again.
	Resumed bool `json:"resumed,omitempty"`
	// AfterStart is set from a switch until the after-start command has run.
	AfterStart bool `json:"after-start,omitempty"`
	// Neighbours are the other services of the host that were healthy before the stop.
	Neighbours []string `json:"neighbours,omitempty"`
	// Failure is why the turn has failed. Once it is set, the turn is never resumed.
	Failure string `json:"failure,omitempty"`
	Blame   bool   `json:"blame,omitempty"` // the new version caused the failure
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
	if j.Begun {
		j.Resumed = true
		_ = a.writeJournal(service, *j) // the service may be down and must start; a failure costs one more restart
	}
}
