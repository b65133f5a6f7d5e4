package recipe

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// The undo of a patch goes by the series alone. A recipe with a stricter rule would need a check of its own there.
func TestRecipes_RollBackWithinSeries(t *testing.T) {
	files, _ := filepath.Glob("*/*.yaml")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if rule := regexp.MustCompile(`(?m)^ *rollback: *(never|until).*`).Find(text); err != nil || rule != nil {
			t.Errorf("%s has %q (error: %v)", file, rule, err)
		}
	}
}
