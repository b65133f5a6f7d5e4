package theseus

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// nightlyParts returns the parts of `make thorough` that the nightly workflow runs.
func nightlyParts(t *testing.T) []string {
	t.Helper()
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Part []string } }
		}
	}
	if err := yaml.Unmarshal([]byte(readFile(t, ".github/workflows/nightly.yml")), &workflow); err != nil {
		t.Fatal(err)
	}
	return workflow.Jobs["thorough"].Strategy.Matrix.Part
}

func TestParts_AllRunNightly(t *testing.T) {
	var defined []string
	for _, found := range regexp.MustCompile(`(?m)^(?:groups|e2e)-(\d+) +=`).FindAllStringSubmatch(readFile(t, "mk/thorough.mk"), -1) {
		defined = append(defined, found[1])
	}
	if nightly := nightlyParts(t); len(defined) == 0 || !slices.Equal(nightly, defined) {
		t.Errorf("the nightly workflow runs the parts %v, and mk/thorough.mk has %v", nightly, defined)
	}
}

func TestParts_CoverEveryTest(t *testing.T) {
	partsOf := map[string][]string{}
	for _, part := range nightlyParts(t) {
		names, err := exec.Command("make", "--silent", "--no-print-directory", "thorough-names", "PART="+part).Output()
		if err != nil {
			t.Fatalf("list the part %s: %v", part, err)
		}
		for name := range strings.FieldsSeq(string(names)) {
			partsOf[name] = append(partsOf[name], part)
		}
	}
	files, _ := filepath.Glob("e2e/*_test.go")
	if len(files) == 0 {
		t.Fatal("there are no end-to-end tests")
	}
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`)
	for _, file := range files {
		for _, found := range test.FindAllStringSubmatch(readFile(t, file), -1) {
			if parts := partsOf[found[1]]; len(parts) != 1 {
				t.Errorf("%s of %s is in the parts %v: give it exactly one in mk/thorough.mk", found[1], file, parts)
			}
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
