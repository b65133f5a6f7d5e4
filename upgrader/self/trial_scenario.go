package self

import (
	"errors"
	"fmt"
	"os"

	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// prepareScenario writes the scenario, a cluster's whole history, and an empty store for each version. It
// returns nil if the two versions already agree on it.
func (b *workspace) prepareScenario() (*replay.Commands, error) {
	scenario := replay.Scenario(b.cluster)
	if err := scenario.WriteFile(b.path(fileScenario)); err != nil {
		return nil, err
	}
	if b.agreedElsewhere {
		b.agree(b.image)
	}
	if b.agreed() {
		return nil, nil
	}
	for _, file := range []string{fileBlank, fileOwn} {
		if err := blank(b.path(file)); err != nil {
			return nil, err
		}
	}
	return scenario, nil
}

func blank(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	c, err := replay.New(path)
	if err != nil {
		return err
	}
	return c.Close()
}

// reference returns this version's results for commands.
func (b *workspace) reference(commands *replay.Commands) (r replay.Replayed, err error) {
	err = onCopy(b.path(fileOwn), func(c *replay.Copy) error {
		r, err = c.Replay(commands)
		return err
	})
	return r, wrapOwnCheckError(err)
}

// scenarioFindings compares the binary's result after each command of the scenario with want.
func (b *workspace) scenarioFindings(r binary.SelfCheckReport, scenario *replay.Commands, want replay.Replayed) []string {
	if len(r.Findings) > 0 {
		return r.Findings
	}
	for i := range want.Steps {
		if i >= len(r.Steps) || r.Steps[i] != want.Steps[i] {
			return []string{fmt.Sprintf("%s produces different records from %s for %s, in the cluster lifecycle scenario",
				r.Version, b.Self.Version, scenario.Name(i))}
		}
	}
	return nil
}
