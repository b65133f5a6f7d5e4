package binary

import (
	"errors"
	"os"
)

// LostCapabilities returns the capabilities that the previous binary has and the running one lacks, in setcap
// syntax. It returns "" if there are none, or if there is no previous binary.
func (o *Own) LostCapabilities() (string, error) {
	before, err := CapabilitiesOf(o.Previous())
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	now, err := RunningCapabilities()
	if err != nil {
		return "", err
	}
	return before.Without(now).String(), nil
}

// Capabilities returns the running binary's file capabilities in getcap syntax, or "" if it has none.
func (o *Own) Capabilities() (string, error) {
	now, err := RunningCapabilities()
	return now.String(), err
}
