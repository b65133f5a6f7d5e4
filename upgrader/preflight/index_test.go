package preflight

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
)

// descriptionFile has a paragraph for each finding: the line "NAME: SEVERITY, ...", and then its meaning.
const descriptionFile = "testdata/findings.txt"

type description struct{ severities, meaning string }

// TestIndex generates the manual's index of findings from the names in the source and their descriptions.
func TestIndex(t *testing.T) {
	raised := raisedFindings(t)
	described := readDescriptions(t)
	index := "\n| finding | severity | `--ignore` takes it | meaning |\n|---|---|---|---|\n"
	for _, name := range slices.Sorted(maps.Keys(raised)) {
		d, found := described[name]
		if !found {
			t.Errorf("%s lacks the finding %s", descriptionFile, name)
		}
		delete(described, name)
		for _, severity := range raised[name] {
			if !strings.Contains(d.severities, severity) {
				t.Errorf("%s does not say that the finding %s can be %s", descriptionFile, name, severity)
			}
		}
		ignorable := "no"
		if slices.Contains(Ignorable(), name) {
			ignorable = "yes"
		}
		index += fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, d.severities, ignorable, d.meaning)
	}
	for name := range described {
		t.Errorf("%s describes the finding %s, which the source does not have", descriptionFile, name)
	}
	drawn.Check(t, "../../docs/reference/findings.md", "upgrader/preflight", index+"\n")
}

func readDescriptions(t *testing.T) map[string]description {
	t.Helper()
	raw, err := os.ReadFile(descriptionFile)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]description{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(raw)), "\n\n") {
		head, meaning, _ := strings.Cut(paragraph, "\n")
		name, severities, _ := strings.Cut(head, ": ")
		all[name] = description{severities, strings.ReplaceAll(meaning, "\n", " ")}
	}
	return all
}

var (
	// constantLine matches a constant whose value is a possible name of a finding, or a constant of package model.
	constantLine = regexp.MustCompile(`(?m)^(?:const |\t)(\w+) += ("[a-z-]+"|model\.\w+)`)
	// findingSite matches the code that makes a finding. Its groups are the form, the name and any constant severity.
	findingSite = regexp.MustCompile(`(Finding\{+Name: |\bHard\(|\b[aA]dd\()([\w."-]+),(?: (?:Severity: )?model\.(Hard|Soft|Advice))?`)
)

// raisedFindings returns the names that the source raises or that --ignore takes, with the severities that are constant there.
func raisedFindings(t *testing.T) map[string][]string {
	t.Helper()
	sources := sourcesByPackage(t)
	constants := map[string]string{}
	for pkg, text := range sources {
		for _, m := range constantLine.FindAllStringSubmatch(text, -1) {
			constants[pkg+"."+m[1]] = m[2]
		}
	}
	raised := map[string][]string{}
	for _, name := range Ignorable() {
		raised[name] = nil
	}
	for pkg, text := range sources {
		for _, m := range findingSite.FindAllStringSubmatch(text, -1) {
			form, value, severity := m[1], m[2], strings.ToLower(m[3])
			if form == "Hard(" {
				severity = "hard"
			}
			if strings.EqualFold(form, "add(") && severity == "" {
				continue // it may add anything
			}
			if !strings.ContainsAny(value, `."`) {
				value = pkg + "." + value
			}
			for constants[value] != "" {
				value = constants[value]
			}
			if name := strings.Trim(value, `"`); name != value {
				raised[name] = append(raised[name], severity)
			}
		}
	}
	return raised
}

// sourcesByPackage returns the product's source without its tests, by the last element of the import path.
func sourcesByPackage(t *testing.T) map[string]string {
	t.Helper()
	sources := map[string]string{}
	for _, top := range []string{"api", "cmd", "host", "model", "upgrader"} {
		err := filepath.WalkDir(filepath.Join("../..", top), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			sources[filepath.Base(filepath.Dir(path))] += string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return sources
}
