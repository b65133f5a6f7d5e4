package upgrader

import (
	"fmt"

	"pgregory.net/rapid"

	"github.com/theseusd/theseus/model"
)

// fataler is the part of testing.T and rapid.T that fails a test.
type fataler interface {
	Fatal(...any)
	Fatalf(string, ...any)
}

// rapidRoll returns a source of random choices backed by rapid.
func rapidRoll(rt *rapid.T) func(string, int) int {
	return func(what string, n int) int { return rapid.IntRange(0, n-1).Draw(rt, what) }
}

// anyMigrations generates up to two migrations per phase.
func anyMigrations(roll func(string, int) int) (all []model.Migration) {
	for _, phase := range model.MigrationPhases() {
		for n := range roll(string(phase), 3) {
			all = append(all, model.Migration{Name: fmt.Sprint(phase, n), Phase: phase, Images: map[string]string{"linux/amd64": "sha256:m"}})
		}
	}
	return all
}
