package journal

import "path/filepath"

// OwnTestStage says how long the host's own test has passed at the start of a service's turn. It is "" if it has not.
type OwnTestStage string

const (
	PassedBeforeDrain OwnTestStage = "before-drain" // it counts after the undrain
	PassedDrained     OwnTestStage = "drained"      // it counts before the undrain too
)

// OwnTestPath returns the file with the IDs of the last runs before whose turn the host's own test has passed, the oldest first.
func (d Dir) OwnTestPath() string { return filepath.Join(string(d), "own-test.json") }

// ReadOwnTest returns nil if there is no record.
func (d Dir) ReadOwnTest() ([]string, error) {
	return Read[[]string](d.OwnTestPath(), "run the healthy command of host.yaml by hand")
}
