package theseus

import (
	"path/filepath"
	"regexp"
	"testing"
)

// GitHub keeps the runners of only the two latest long-term releases of Ubuntu. A job on an older one fails.
func TestWorkflows_Runners(t *testing.T) {
	const oldest = "24.04"
	runner := regexp.MustCompile(`\bubuntu-(\d\d\.\d\d)`)
	files, _ := filepath.Glob(".github/workflows/*.yml")
	if len(files) == 0 {
		t.Fatal("there are no workflows")
	}
	for _, file := range files {
		for _, m := range runner.FindAllStringSubmatch(readFile(t, file), -1) {
			if m[1] < oldest {
				t.Errorf("%s uses the runner %s, which GitHub retires", file, m[0])
			}
		}
	}
}
